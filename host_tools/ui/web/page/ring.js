// @ts-check
// The nodes in a ring, their links, and the messages on their way.

import { isThere, roleOf, shownNodes, standingOf, styleOf, TONES } from "view/model.js";
import { durationOf, kindOf, sentenceOf } from "view/words.js";

/** @typedef {import("view/model.js").State} State */
/** @typedef {import("view/model.js").Node} Node */
/** @typedef {import("view/model.js").Letter} Letter */
/** @typedef {{x: number, y: number}} Point */
/** @typedef {{node: (id: number) => void, enter: (id: number) => void,
 *   letter: (letter: Letter) => void, cut: (pairs: [number, number][]) => void}} Hands */

const NS = "http://www.w3.org/2000/svg";
// The nodes stand on an ellipse. In a low window, their labels stand beside them and not below.
const TALL = { name: "tall", width: 640, height: 600, y: 304, rx: 231, ry: 196 };
const WIDE = { name: "wide", width: 900, height: 440, y: 240, rx: 250, ry: 148 };
export const CROWN = "M-17-63-20-81-9-73 0-86 9-73 20-81 17-63z";
const BODY = 40;
const TIMER = 49;
const ROUND = 2 * Math.PI * TIMER;
const ASIDE = 9; // how far from the link a message travels, so that two ways don't meet
const WAITING = 0.3; // of its way, where a message stays that is never delivered
const CLICK = 6; // a shorter stroke is a click

/** @type {Record<string, string>} */
const SHAPES = {
  ask: "M0-9 9 7H-9z",
  "answer yes": "M-9 0-3 7 9-6 6-9-3 1-6-3z",
  "answer no": "M-8-5-5-8 0-3 5-8 8-5 3 0 8 5 5 8 0 3-5 8-8 5-3 0z",
  append: "M-8-8H8V8H-8z",
  beat: "M-4 0a4 4 0 1 0 8 0a4 4 0 1 0-8 0z",
  ack: "M-5 0a5 5 0 1 0 10 0a5 5 0 1 0-10 0z",
  refusal: "M-8-5-5-8 0-3 5-8 8-5 3 0 8 5 5 8 0 3-5 8-8 5-3 0z",
  forward: "M0-11 11 0 0 11-11 0z",
  read: "M-10 0Q0-11 10 0Q0 11-10 0zM-2 0a2 2 0 1 0 4 0a2 2 0 1 0-4 0z",
  handover: "M-9 8-11-6-5 0 0-10 5 0 11-6 9 8z",
  snapshot: "M-11-8H11V8H-11zM-11-2H11M-11 3H11",
};

/** @param {string} kind of a message. One of a pre-vote is hollow. */
export const shapeOf = (kind) => SHAPES[kind.replace(" pre", "")];

/** @param {string} name @param {Record<string, string|number>} facts @param {Element} [parent] */
export function svg(name, facts, parent) {
  const made = document.createElementNS(NS, name);
  for (const [fact, value] of Object.entries(facts)) made.setAttribute(fact, `${value}`);
  parent?.append(made);
  return /** @type {SVGElement} */ (made);
}

/** @param {Element} element @param {string} name @param {string} value only if it is another one */
const set = (element, name, value) => {
  if (element.getAttribute(name) !== value) element.setAttribute(name, value);
};

/** @param {Element} element @param {string} text */
const write = (element, text) => {
  if (element.textContent !== text) element.textContent = text;
};

export class Ring {
  /** @param {SVGSVGElement} root @param {Hands} hands */
  constructor(root, hands) {
    this._root = root;
    this._hands = hands;
    this._links = svg("g", {}, root);
    this._letters = svg("g", {}, root);
    this._nodes = svg("g", {}, root);
    this._stroke = svg("line", { class: "stroke", visibility: "hidden" }, root);
    /** @type {Map<number, Point>} */
    this._places = new Map();
    /** @type {Map<number, SVGElement>} */
    this._drawn = new Map();
    /** @type {Map<Letter, SVGElement>} */
    this._flying = new Map();
    /** @type {Map<string, SVGElement>} */
    this._lines = new Map();
    this._shown = "";
    this._layout = TALL;
    new ResizeObserver(([{ contentRect: box }]) => {
      const scale = (/** @type {typeof TALL} */ one) => Math.min(box.width / one.width, box.height / one.height);
      this._layout = scale(WIDE) > scale(TALL) ? WIDE : TALL;
    }).observe(root);
    this._watchStrokes();
  }

  /** @param {State} state @param {number} time @param {unknown} chosen a node's id or a letter */
  draw(state, time, chosen) {
    const nodes = shownNodes(state);
    const shown = `${this._layout.name} ${nodes.map((node) => node.id)}`;
    if (shown !== this._shown) {
      this._shown = shown;
      this._lay(nodes);
    }
    for (const node of nodes) this._drawNode(node, state, time, chosen === node.id);
    const cuts = new Set(state.world.cuts.map(([a, b]) => `${a} ${b}`));
    for (const [pair, line] of this._lines) set(line, "class", cuts.has(pair) ? "link cut" : "link");
    this._drawLetters(state, time, chosen);
  }

  /** @param {Node[]} nodes */
  _lay(nodes) {
    const { name, width, height, y, rx, ry } = this._layout;
    set(this._root, "viewBox", `${-width / 2} ${-y} ${width} ${height}`);
    set(this._root, "class", name);
    this._places.clear();
    for (const group of [this._links, this._nodes]) group.replaceChildren();
    this._drawn.clear();
    this._lines.clear();
    nodes.forEach((node, i) => {
      const angle = (2 * Math.PI * i) / nodes.length - Math.PI / 2;
      this._places.set(node.id, {
        x: nodes.length > 1 ? rx * Math.cos(angle) : 0,
        y: nodes.length > 1 ? ry * Math.sin(angle) : 0,
      });
    });
    for (const a of nodes) {
      for (const b of nodes) if (a.id < b.id) this._layLink(a.id, b.id);
      this._drawn.set(a.id, this._layNode(a.id));
    }
  }

  /** @param {number} a @param {number} b */
  _layLink(a, b) {
    const [from, to] = [this._place(a), this._place(b)];
    const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
    const group = svg("g", { "data-pair": `${a} ${b}` }, this._links);
    svg("line", { ...ends, class: "reach" }, group);
    this._lines.set(`${a} ${b}`, svg("line", { ...ends, class: "link" }, group));
  }

  /** @param {number} id */
  _layNode(id) {
    const { x, y } = this._place(id);
    const group = svg("g", { transform: `translate(${x} ${y})`, tabindex: 0, role: "button",
      "data-node": id }, this._nodes);
    svg("circle", { r: TIMER, class: "track" }, group);
    svg("circle", { r: TIMER, class: "timer", transform: "rotate(-90)" }, group);
    svg("circle", { r: BODY, class: "body" }, group);
    svg("text", { y: 1, class: "id" }, group).textContent = `${id}`;
    svg("text", { y: 19, class: "term" }, group);
    const side = this._layout === TALL ? 0 : x < -1 ? -1 : 1;
    const top = !side ? TIMER + 19 : y < -140 ? -34 : y > 100 ? 22 : -4;
    const label = { x: side * (TIMER + 10), style: `text-anchor: ${["end", "middle", "start"][side + 1]}` };
    svg("text", { ...label, y: top, class: "role" }, group);
    svg("text", { ...label, y: top + (side ? 20 : 16), class: "vote" }, group);
    svg("path", { d: CROWN, class: "crown" }, group);
    group.addEventListener("click", () => this._hands.node(id));
    group.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      event.stopPropagation(); // the space bar does something else elsewhere
      this._hands.enter(id);
    });
    return group;
  }

  /** @param {unknown} id of the node that the keyboard goes to, if it is one */
  focus(id) {
    this._drawn.get(/** @type {number} */ (id))?.focus();
  }

  /** @param {Node} node @param {State} state @param {number} time @param {boolean} isChosen */
  _drawNode(node, state, time, isChosen) {
    const group = /** @type {SVGElement} */ (this._drawn.get(node.id));
    const [, timer, , , term, role, vote] = group.children;
    const isUp = isThere(node);
    const name = roleOf(node);
    const standing = standingOf(node, state);
    const isIdle = ["follower", "learner", "out"].includes(name);
    const what = name === "precandidate" ? "asks around"
      : name === "silent" ? `silent for ${durationOf(time - (node.silentSince ?? time))}`
      : (isIdle && standing) || name;
    const knownTerm = name === "silent" ? undefined : node.term;
    const tone = knownTerm && node.life !== "down" ? `t${knownTerm % TONES}` : "t-none";
    set(group, "class", `node figure ${name} ${node.life} ${styleOf(standing)} ${tone}${isChosen ? " chosen" : ""}`);
    write(term, knownTerm === undefined ? "" : `term ${knownTerm}`);
    write(role, what);
    write(vote, standing ? (isIdle ? "" : standing) : !isUp || node.vote === undefined ? ""
      : node.vote ? `voted for ${node.vote === node.id ? "itself" : node.vote}` : "hasn't voted");
    set(group, "aria-label", `Node ${node.id}: ${what}, term ${knownTerm ?? "unknown"}`);
    const left = (isUp || node.life === "paused") && name !== "out" ? timeLeft(node, state, time) : 0;
    set(timer, "stroke-dasharray", `${(left * ROUND).toFixed(1)} ${ROUND.toFixed(1)}`);
  }

  /** @param {State} state @param {number} time @param {unknown} chosen */
  _drawLetters(state, time, chosen) {
    const flying = new Set(state.letters);
    for (const [letter, element] of this._flying) {
      if (!flying.has(letter)) {
        element.remove();
        this._flying.delete(letter);
      }
    }
    for (const letter of state.letters) {
      const [from, to] = [this._places.get(letter.from), this._places.get(letter.to)];
      if (!from || !to) continue;
      const length = Math.hypot(to.x - from.x, to.y - from.y);
      const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
      const share = letter.isWaiting ? WAITING
        : Math.min(1, Math.max(0, (time - letter.at) / (letter.until - letter.at)));
      const way = TIMER + share * (length - 2 * TIMER) * (letter.isLost ? 0.5 : 1);
      const element = this._flying.get(letter) ?? this._layLetter(letter);
      const [x, y] = [from.x + dx * way - dy * ASIDE, from.y + dy * way + dx * ASIDE];
      element.setAttribute("transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
      if (letter.isLost) element.setAttribute("opacity", `${(1 - share).toFixed(2)}`);
      element.classList.toggle("chosen", letter === chosen);
    }
  }

  /** @param {Letter} letter */
  _layLetter(letter) {
    const kind = kindOf(letter);
    const tone = letter.entries.length ? ` t${letter.entries[letter.entries.length - 1] % TONES}` : "";
    // No stop of the Tab key: before that had come past them, there would be others.
    const fate = letter.isLost ? " lost" : letter.isWaiting ? " waiting" : "";
    const element = svg("g", { class: `letter sign ${kind}${tone}${fate}`,
      role: "img", "aria-label": sentenceOf(letter) }, this._letters);
    svg("circle", { r: 15, class: "reach" }, element);
    svg("path", { d: shapeOf(kind) }, element);
    element.addEventListener("click", () => this._hands.letter(letter));
    this._flying.set(letter, element);
    return element;
  }

  /** @param {number} id */
  _place(id) {
    return /** @type {Point} */ (this._places.get(id));
  }

  // A line that is drawn cuts the links that it crosses; a click on a link cuts or mends that one.

  _watchStrokes() {
    /** @type {Point|null} */
    let begun = null;
    /** @type {string|undefined} */
    let link;
    this._root.addEventListener("pointerdown", (event) => {
      const target = /** @type {Element} */ (event.target);
      if (target.closest(".node, .letter")) return;
      link = /** @type {SVGElement|null} */ (target.closest("[data-pair]"))?.dataset.pair;
      begun = this._pointOf(event);
      this._root.setPointerCapture(event.pointerId);
    });
    this._root.addEventListener("pointermove", (event) => {
      if (!begun) return;
      const now = this._pointOf(event);
      for (const [name, value] of Object.entries({ x1: begun.x, y1: begun.y, x2: now.x, y2: now.y,
        visibility: "visible" })) this._stroke.setAttribute(name, `${value}`);
    });
    this._root.addEventListener("pointerup", (event) => {
      if (!begun) return;
      const [from, to] = [begun, this._pointOf(event)];
      begun = null;
      this._stroke.setAttribute("visibility", "hidden");
      const isClick = Math.hypot(to.x - from.x, to.y - from.y) < CLICK;
      const pairs = [...this._lines.keys()].filter((pair) => isClick ? pair === link
        : this._isCrossed(pair, from, to));
      if (pairs.length) {
        this._hands.cut(pairs.map((pair) =>
          /** @type {[number, number]} */ (pair.split(" ").map(Number))));
      }
    });
    this._root.addEventListener("pointercancel", () => {
      begun = null;
      this._stroke.setAttribute("visibility", "hidden");
    });
  }

  /** @param {string} pair @param {Point} from @param {Point} to */
  _isCrossed(pair, from, to) {
    const [a, b] = pair.split(" ").map((id) => this._place(Number(id)));
    return side(a, b, from) !== side(a, b, to) && side(from, to, a) !== side(from, to, b);
  }

  /** @param {PointerEvent} event @returns {Point} */
  _pointOf(event) {
    const matrix = this._root.getScreenCTM()?.inverse();
    return new DOMPoint(event.clientX, event.clientY).matrixTransform(matrix);
  }
}

/** @param {Point} a @param {Point} b @param {Point} p on which side of the line through a and b */
const side = (a, b, p) => (b.x - a.x) * (p.y - a.y) - (b.y - a.y) * (p.x - a.x) > 0;

/** @param {Node} node @param {State} state @param {number} time share of its election timeout */
function timeLeft(node, state, time) {
  if (!node.timer) return 0;
  const [elapsed, of] = node.timer;
  const since = node.life === "paused" || state.world.scenario ? 0 : (time - node.timerAt) / state.world.slow;
  return Math.min(1, Math.max(0, 1 - (elapsed + since) / of));
}
