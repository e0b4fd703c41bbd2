// @ts-check
// A card for each board of `raftctl view --desk`: its plug, its pins, and what it has printed.

import { made } from "view/logs.js";

/** @typedef {import("view/model.js").State} State */
/** @typedef {import("view/model.js").Board} Board */
/** @typedef {import("view/live.js").Do} Do */

/** @param {string} name such as "26", "4.temperature" or "display" */
const labelOf = (name) => name.replace(/^(\d+)\.?/, "pin $1 ").trim();

/** @param {string} name */
const isLevel = (name) => /^\d+$/.test(name);

/** @param {string} name @param {any} value */
function output(name, value) {
  const item = made("div", "output");
  item.dataset.name = name;
  item.append(made("span", "label", labelOf(name)));
  if (isLevel(name)) {
    item.classList.toggle("high", value === 1);
    item.append(made("b", "", value ? "high" : "low"));
  } else if (name.endsWith(".colours")) {
    for (const [red, green, blue] of value.slice(0, 64)) {
      const led = made("span", "led");
      led.style.background = `rgb(${Number(red)} ${Number(green)} ${Number(blue)})`;
      item.append(led);
    }
  } else {
    item.append(made("span", "text", `${value}`));
  }
  return item;
}

/** Its parts are kept, not replaced: one of them may be pressed or typed in just now. */
class Card {
  /** @param {number} id @param {Do|null} act */
  constructor(id, act) {
    this._id = id;
    this._act = act;
    /** @type {Board|null} */
    this._drawn = null;
    /** @type {Map<string, any>} */
    this._controls = new Map();
    this._title = made("h2", "");
    this._plug = made("button", "plug live");
    this._plug.onclick = () => act?.("plug", { board: id, on: !this._drawn?.on });
    this._outputs = made("div", "outputs");
    this._inputs = made("div", "inputs");
    this._lines = made("pre", "lines");
    this._lines.tabIndex = 0;
    this._lines.ariaLabel = `What board ${id} has printed`;
    this.element = made("article", "card");
    this.element.dataset.board = `${id}`;
    this.element.append(this._title, this._outputs, this._inputs, this._lines, this._plug);
  }

  /** @param {Board} board */
  draw(board) {
    const before = this._drawn;
    if (board === before) return;
    this._drawn = board;
    this._title.textContent = board.app ? `${board.title}: ${board.app}` : board.title;
    this._plug.textContent = board.on ? "Pull the plug" : "Plug in";
    this.element.classList.toggle("off", !board.on);
    const outputs = Object.entries(board.outputs ?? {});
    this._outputs.replaceChildren(...outputs.map(([name, value]) => output(name, value)));
    if (!board.on) this._outputs.append(made("div", "output", "no power"));
    for (const [name, value] of Object.entries(board.inputs ?? {})) this._drawInput(name, value);
    if (board.lines !== before?.lines) {
      const lines = this._lines;
      const isAtEnd = lines.scrollTop + lines.clientHeight >= lines.scrollHeight - 4;
      lines.textContent = board.lines.join("\n");
      if (isAtEnd) lines.scrollTop = lines.scrollHeight;
    }
  }

  /** @param {string} name @param {number} value */
  _drawInput(name, value) {
    const control = this._controls.get(name) ?? this._addInput(name);
    if (isLevel(name)) control.textContent = value ? "high" : "low";
    else if (control !== document.activeElement) control.value = `${value}`;
  }

  /** @param {string} name */
  _addInput(name) {
    const set = (/** @type {string} */ value) => this._act?.("input", { board: this._id, name, value });
    const control = /** @type {any} */ (made(isLevel(name) ? "button" : "input", ""));
    if (isLevel(name)) control.onclick = () => set(this._drawn?.inputs[name] ? "0" : "1");
    else Object.assign(control, { type: "number", step: "any", onchange: () => control.value && set(control.value) });
    control.dataset.name = name;
    control.disabled = !this._act;
    const label = made("label", "", `input ${labelOf(name).replace("pin ", "")}`);
    label.append(control);
    this._inputs.append(label);
    this._controls.set(name, control);
    return control;
  }
}

export class Cards {
  /** @param {HTMLElement} box @param {Do|null} act null: nothing can be done */
  constructor(box, act) {
    this._box = box;
    this._act = act;
    /** @type {Map<number, Card>} */
    this._cards = new Map();
  }

  /** @param {State} state */
  draw(state) {
    for (const [id, board] of state.boards) {
      const card = this._cards.get(id) ?? new Card(id, this._act);
      if (!this._cards.has(id)) this._box.append(card.element);
      this._cards.set(id, card);
      card.draw(board);
    }
  }
}
