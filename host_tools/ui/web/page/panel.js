// @ts-check
// What stands beside the ring: the node or message that was chosen, and what can be done.

import { isThere, leaderOf, roleOf, shownNodes } from "view/model.js";
import { durationOf, fieldsOf, sentenceOf } from "view/words.js";
import { made } from "view/logs.js";
import { toast } from "view/live.js";

/** @typedef {import("view/model.js").State} State */
/** @typedef {import("view/model.js").Node} Node */
/** @typedef {import("view/model.js").Letter} Letter */
/** @typedef {import("view/model.js").Run} Run */
/** @typedef {import("view/live.js").Do} Do */

const EVENTS = 60;
const VALUES = 12;

/** @param {string} id */
const at = (id) => /** @type {any} */ (document.getElementById(id));

/** @param {string} text @param {() => void} act @param {string} [why] it can't be done */
function button(text, act, why = "") {
  const element = /** @type {HTMLButtonElement} */ (made("button", "", text));
  if (why) element.ariaDisabled = "true"; // `disabled` would lose the focus, and tell nobody why
  element.title = why;
  element.onclick = why ? () => toast(`It can't be done: ${why}.`) : act;
  return element;
}

/** Fill it anew; the focus stays at its place. @param {HTMLElement} box @param {() => void} fill */
function refill(box, fill) {
  const stops = () => [.../** @type {NodeListOf<HTMLElement>} */ (box.querySelectorAll("h2, button"))];
  const place = stops().findIndex((stop) => stop === document.activeElement);
  box.replaceChildren();
  fill();
  if (place >= 0) (stops()[place] ?? stops()[0])?.focus({ preventScroll: true });
}

/** @param {string} text where the keyboard goes when something was chosen by it */
function heading(text) {
  const element = made("h2", "", text);
  element.tabIndex = -1;
  return element;
}

/** @param {State} state @param {string} text what is going to be done to the cluster */
export const isSure = (state, text) =>
  state.world.own || confirm(`${text} This is a cluster that others may use.`);

/** @param {[string, string][]} facts */
function table(facts) {
  const list = made("dl", "");
  for (const [name, value] of facts) list.append(made("dt", "", name), made("dd", "", value));
  return list;
}

/** @param {Node} node */
function factsOf(node) {
  /** @type {[string, string][]} */
  const facts = [];
  if (roleOf(node) === "silent") return facts;
  if (node.term !== undefined) facts.push(["term", `${node.term}`]);
  if (node.vote !== undefined) facts.push(["voted for", node.vote ? `node ${node.vote}` : "nobody in this term"]);
  // Two short lines: one that wraps as the numbers grow would move the buttons below it.
  if (node.link) facts.push(["link", node.link]);
  if (node.last !== undefined) facts.push(["log", `up to entry ${node.last}`], ["committed", `up to entry ${node.commit}`]);
  if (node.snapshot) facts.push(["snapshot", `up to entry ${node.snapshot}`]);
  return facts;
}

export class Panel {
  /** @param {Run} run @param {Do|null} act null: nothing can be done */
  constructor(run, act) {
    this._run = run;
    this._act = act;
    /** @type {Map<string, string>} what each part was drawn from */
    this._drawn = new Map();
  }

  /** @param {State} state @param {number} time @param {unknown} chosen */
  draw(state, time, chosen) {
    this._once("chosen", this._keyOf(state, chosen), () =>
      refill(at("chosen"), () => this._drawChosen(state, chosen)));
    // These change with each write, and a button that is replaced while pressed loses its click.
    const node = typeof chosen === "number" && state.nodes.get(chosen);
    if (node) {
      const facts = factsOf(node);
      this._once("facts", `${facts}`, () => at("chosen").querySelector("dl").replaceWith(table(facts)));
    }
    this._once("caption", state.scene, () => at("caption").textContent = state.scene);
    this._once("world", JSON.stringify(state.world), () => this._drawWorld(state));
    this._once("values", [...state.values.values()].map((v) => `${v.key} ${v.value} ${v.index}`)
      .join("\n"), () => this._drawValues(state));
    at("store").classList.toggle("used", this._run.hasValues);
    const pending = state.pending.map(([doing, since]) => `${doing}: no reply for ${durationOf(time - since)}`);
    this._once("pending", pending.join("\n"), () =>
      at("pending").replaceChildren(...pending.map((text) => made("li", "", text))));
    const missing = `This run is too long to keep: its first ${durationOf(this._run.begin)} are missing.`;
    this._once("missing", this._run.isCut ? missing : "", () =>
      at("missing").textContent = this._run.isCut ? missing : "");
    const end = this._run.happenings.findLastIndex((h) => h.at <= time) + 1;
    const events = this._run.happenings.slice(Math.max(0, end - EVENTS), end);
    const last = events[events.length - 1];
    this._once("events", `${events.length} ${last?.at} ${last?.text}`, () => {
      at("events").replaceChildren(...events.reverse().map((h) => made("li", h.kind, h.text)));
    });
  }

  /** @param {string} id @param {string} key @param {() => void} draw */
  _once(id, key, draw) {
    if (this._drawn.get(id) === key) return;
    this._drawn.set(id, key);
    draw();
  }

  /** @param {State} state @param {any} chosen */
  _keyOf(state, chosen) {
    if (typeof chosen !== "number") return chosen ? `${chosen.at} ${chosen.from} ${chosen.to}` : "";
    const node = state.nodes.get(chosen);
    const shown = shownNodes(state).map(({ id }) => id);
    return JSON.stringify([chosen, node?.role, node?.life, node?.why, shown, state.world.cuts]);
  }

  /** Go to what was chosen. */
  focus() {
    at("chosen").querySelector("h2")?.focus();
  }

  /** @param {State} state @param {any} chosen */
  _drawChosen(state, chosen) {
    const box = at("chosen");
    if (typeof chosen === "number") {
      const node = state.nodes.get(chosen);
      if (node) this._drawNode(box, state, node);
    } else if (chosen) {
      this._drawLetter(box, chosen);
    }
  }

  /** @param {HTMLElement} box @param {Letter} letter */
  _drawLetter(box, letter) {
    box.append(heading("Message"), made("p", "", sentenceOf(letter)));
    const facts = fieldsOf(letter);
    letter.entries.forEach((term, i) => {
      const index = letter.index + 1 + i;
      const text = this._run.texts.get(`${index}.${term}`)?.[0];
      facts.push([`entry ${index}`, `${text ?? "…"}, of term ${term}`]);
    });
    if (letter.isLost) facts.push(["lost", "it never arrives"]);
    if (letter.isWaiting) facts.push(["waiting", "the run ends before it is delivered"]);
    box.append(table(facts));
  }

  /** @param {HTMLElement} box @param {State} state @param {Node} node */
  _drawNode(box, state, node) {
    const id = node.id;
    box.append(heading(`Node ${id}: ${roleOf(node)}`));
    box.append(table(factsOf(node)));
    if (this._act) this._drawDeeds(box, state, node, this._act);
  }

  /** @param {HTMLElement} box @param {State} state @param {Node} node @param {Do} act */
  _drawDeeds(box, state, node, act) {
    const id = node.id;
    const deeds = made("div", "deeds");
    const sure = (/** @type {string} */ text, /** @type {() => void} */ then) => () => {
      if (isSure(state, text)) then();
    };
    const isRunning = node.life === "up" || node.life === "paused";
    const why = node.why;
    if (node.life === "down") deeds.append(button("Start", () => act("start", { node: id })));
    else deeds.append(button("Kill", () => act("kill", { node: id }), why));
    if (node.life === "paused") deeds.append(button("Go on", () => act("resume", { node: id })));
    else deeds.append(button("Pause", () => act("pause", { node: id }), why || (isRunning ? "" : "it is down")));
    const off = node.life === "up" ? "" : why || "it doesn't run";
    const leads = node.role === "leader" ? "it leads" : "";
    deeds.append(
      button("Time out", () => act("timeout", { node: id }), off || leads),
      button("Make leader", sure(`Let node ${id} lead?`, () => act("transfer", { node: id })),
        leads || (isThere(node) ? "" : "it doesn't run")),
      button("Remove", sure(`Remove node ${id} from the cluster?`, () => act("remove", { node: id }))),
    );
    const write = () => act("aim", { node: id, key: at("key").value, value: at("value").value });
    deeds.append(button("Write here", write, off || (leads ? "" : "it doesn't lead")));
    box.append(deeds);
    if (why) box.append(made("p", "why", `Grey: ${why}.`));
    const others = shownNodes(state).filter((other) => other.id !== id);
    if (!isRunning || !others.length) return;
    const links = made("div", "deeds links", "Cut the link to ");
    for (const other of others) {
      const [a, b] = [Math.min(id, other.id), Math.max(id, other.id)];
      const toggle = button(`${other.id}`, () => act("cut", { one: a, other: b }));
      toggle.ariaPressed = `${state.world.cuts.some(([x, y]) => x === a && y === b)}`;
      toggle.ariaLabel = `Link between nodes ${a} and ${b} is cut`;
      links.append(toggle);
    }
    box.append(links);
  }

  /** @param {State} state */
  _drawWorld(state) {
    const { world } = state;
    at("slow").value = `${world.slow}`;
    at("delay").value = `${world.delay}`;
    at("loss").value = `${world.loss}`;
    at("delay-told").textContent = `${world.delay} ms`;
    at("loss-told").textContent = `${world.loss} %`;
    for (const id of ["slow", "delay", "loss", "mend"]) at(id).disabled = !world.own;
    if (world.apps) at("slow").disabled = true;
    at("foreign").hidden = world.own;
  }

  /** @param {State} state */
  _drawValues(state) {
    const values = [...state.values.values()].sort((a, b) => b.index - a.index).slice(0, VALUES);
    at("values").tBodies[0].replaceChildren(...values.map(({ key, value, index }) => {
      const row = made("tr", "");
      row.append(made("td", "", key), made("td", "", value.replace(/(?<=^.{120}).+/su, "…")),
        made("td", "", index ? `entry ${index}` : ""));
      return row;
    }));
  }
}

/** @param {State} state @param {number} time @returns {string} how the cluster is */
export function headlineOf(state, time) {
  const leader = leaderOf(state);
  if (leader) return `Node ${leader.id} leads in term ${leader.term}`;
  if (state.world.advice) return "No node answers";
  if (!state.nodes.size) return "Waiting for the first node";
  if (state.world.scenario) return "No leader";
  const ms = (time - (state.leaderless ?? time)) / state.world.slow;
  return `No leader for ${ms < 10000 ? `${Math.floor(ms / 10) * 10} ms` : `${Math.floor(ms / 1000)} s`}`;
}
