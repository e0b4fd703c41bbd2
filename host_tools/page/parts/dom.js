// Builds elements. Whatever comes from a board becomes a text node, never markup.

/** @param {string} id @returns {any} */
export const at = (id) => document.getElementById(id);

/** @param {string} tag @param {string} classes @param {(Node|string)[]} children @returns {any} */
export function element(tag, classes, ...children) {
  const made = document.createElement(tag);
  made.className = classes;
  made.append(...children);
  return made;
}

/** @param {string} text @param {() => unknown} onclick @returns {HTMLButtonElement} */
export const button = (text, onclick, classes = "") =>
  Object.assign(element("button", classes, text), { onclick });

/**
 * Leaves an equal text alone, which a screen reader would otherwise repeat.
 * @param {Element} target @param {string} text
 */
export function setText(target, text) {
  if (target.textContent !== text) target.textContent = text;
}

/**
 * Leaves equal children alone, so that they keep the focus.
 * @param {Element} parent @param {Element[]} children
 */
export function setChildren(parent, children) {
  const old = parent.children;
  if (old.length !== children.length || children.some((child, i) => child !== old[i] && !child.isEqualNode(old[i]))) {
    parent.replaceChildren(...children);
  }
}
