// @ts-check
// Each node's log as a row of entries, one index below the other.

import { leaderOf, shownNodes, standingOf, styleOf, TONES } from "view/model.js";
import { isHousekeeping } from "view/words.js";

/** @typedef {import("view/model.js").State} State */
/** @typedef {import("view/model.js").Node} Node */

const CELL = 76, SLIM = 52, WIDE = 230, NARROW = 14; // px, each with its gap
const LETTER = 7.6, PADDING = 16;
const NAME = 80;
const REPEATED = "a check of the leader's majority";

/** @param {string} name @param {string} style @param {string} [text] */
export function made(name, style, text = "") {
  const element = document.createElement(name);
  if (style) element.className = style;
  if (text) element.textContent = text;
  return element;
}

/** @param {string} text without the word that most begin with */
const short = (text) => text.replace(/^put /, "").replace(/^members .*/, "config");

/** @param {HTMLElement} cell @param {number} width with the gap */
function sized(cell, width) {
  cell.classList.toggle("narrow", width === NARROW);
  cell.style.width = `${width - 2}px`;
  return cell;
}

export class Logs {
  /** @param {HTMLElement} root @param {Map<string, [string, number]>} texts @param {Set<number>} skipped */
  constructor(root, texts, skipped) {
    this._root = root;
    this._texts = texts;
    this._skipped = skipped;
    /** @type {Map<number, [string, HTMLElement]>} */
    this._rows = new Map();
    this._head = "";
  }

  /** @param {State} state */
  draw(state) {
    const nodes = shownNodes(state);
    const columns = this._columnsOf(nodes);
    const head = `${[...columns]} ${nodes.map((node) => node.id)}`;
    if (head !== this._head) {
      this._head = head;
      this._rows.clear();
      this._root.replaceChildren(this._headOf(columns));
    }
    const leader = leaderOf(state);
    for (const node of nodes) {
      const match = leader?.match?.[node.id];
      const standing = standingOf(node, state);
      const key = JSON.stringify([node.log, node.commit, node.last, node.snapshot, node.life,
        node.role, standing, match, this._texts.size, this._skipped.size]);
      const known = this._rows.get(node.id);
      if (known?.[0] === key) continue;
      const row = this._rowOf(node, standing, columns, match);
      if (known) known[1].replaceWith(row);
      else this._root.append(row);
      this._rows.set(node.id, [key, row]);
    }
  }

  /**
   * The last indexes that fit, each with its width. It is narrow if no node has more than housekeeping there.
   * @param {Node[]} nodes @returns {Map<number, number>}
   */
  _columnsOf(nodes) {
    /** @type {[number, number][]} */
    const columns = [];
    let room = Math.max(3 * CELL, this._root.clientWidth - NAME - 4);
    const last = Math.max(0, ...nodes.map((node) => node.last ?? 0));
    for (let index = last; index > 0; index--) {
      const texts = nodes.flatMap((node) => this._textOf(node, index) ?? []);
      const isNarrow = texts.length > 0 && texts.every(isHousekeeping);
      const needed = PADDING + LETTER * Math.max(0, ...texts.map((text) => short(text).length));
      const width = isNarrow ? NARROW : Math.ceil(Math.min(WIDE, Math.max(this._skipped.has(index) ? CELL : SLIM, needed)));
      if (room < width && columns.length) return new Map(columns);
      room -= width;
      columns.unshift([index, width]);
    }
    for (let index = last + 1; room >= CELL; index++, room -= CELL) columns.push([index, CELL]);
    return new Map(columns);
  }

  /** Undefined if it has no such entry, or doesn't tell. @param {Node} node @param {number} index */
  _textOf(node, index) {
    const termAt = (/** @type {number} */ at) => node.log?.terms[at - node.log.first];
    if (index > (node.last ?? 0) || termAt(index) === undefined) return undefined;
    const text = this._texts.get(`${index}.${termAt(index)}`)?.[0] ?? "…";
    return text === "no-op" && termAt(index - 1) === termAt(index) ? REPEATED : text;
  }

  /** @param {Map<number, number>} columns */
  _headOf(columns) {
    const row = made("div", "row head");
    row.append(made("span", "name", "Logs"));
    for (const [index, width] of columns) {
      row.append(sized(made("span", "index", width === NARROW ? "" : `${index}`), width));
    }
    return row;
  }

  /**
   * @param {Node} node @param {ReturnType<typeof standingOf>} standing
   * @param {Map<number, number>} columns @param {number|undefined} match
   */
  _rowOf(node, standing, columns, match) {
    const row = made("div", `row ${node.life} ${node.role} ${styleOf(standing)}`);
    row.dataset.node = `${node.id}`;
    row.appendChild(made("span", "name")).append(made("b", "", `Node ${node.id}`), made("small", "", standing));
    for (const [index, width] of columns) row.append(sized(this._cellOf(node, index, index === match), width));
    return row;
  }

  /** @param {Node} node @param {number} index @param {boolean} isMatch */
  _cellOf(node, index, isMatch) {
    const cell = made("span", "cell");
    const term = node.log?.terms[index - node.log.first];
    const isCommitted = index <= (node.commit ?? 0);
    if (index > (node.last ?? 0)) cell.classList.add("empty");
    else if (term === undefined) {
      const isPacked = index <= (node.snapshot ?? 0);
      cell.classList.add(isPacked ? "packed" : "untold");
      cell.title = isPacked ? `entry ${index} is in the snapshot` : `entry ${index}: it doesn't tell`;
    } else {
      const text = this._textOf(node, index) ?? "…";
      const isSkipped = isCommitted && this._skipped.has(index);
      cell.classList.add(`t${term % TONES}`, isSkipped ? "skipped" : isCommitted ? "committed" : "open");
      cell.append(made("b", "", short(text)), made("i", "", isSkipped ? "no effect" : `term ${term}`));
      cell.title = `entry ${index}, term ${term}: ${text}; ${isCommitted ? "" : "not "}known to be committed`;
      if (isSkipped) cell.title += ", but without effect";
    }
    if (isMatch && index) {
      cell.classList.add("match");
      cell.title += "; the leader knows that it is here";
    }
    return cell;
  }
}
