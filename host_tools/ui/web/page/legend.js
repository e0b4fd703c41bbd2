// @ts-check
// Each symbol of the ring and of the logs, with its meaning.

import { made } from "view/logs.js";
import { CROWN, shapeOf, svg } from "view/ring.js";

// Each by its classes in page.css
const NODES = {
  leader: "leader", candidate: "asks for votes or pre-votes", "non-voter": "member without a vote",
  outside: "removed, or not yet added", down: "down or silent", paused: "paused",
};
const LETTERS = {
  "ask pre": "request for a pre-vote", "answer pre yes": "pre-vote", "answer pre no": "no pre-vote",
  ask: "request for a vote", "answer yes": "vote", "answer no": "no vote",
  append: "new entries", beat: "heartbeat", ack: "acknowledgement", refusal: "refusal",
  forward: "forwarded write", snapshot: "snapshot", read: "read index", handover: "handover",
};
const CELLS = {
  committed: "entry that the node knows to be committed; each term has a colour",
  open: "any other entry", "committed match": "the last that the leader knows it has",
  "committed narrow": "housekeeping", skipped: "committed, but without effect",
  packed: "entry in a snapshot", untold: "entry that the node hasn't shown", empty: "no entry",
};

/** @param {HTMLElement} box */
export function drawLegend(box) {
  /** @param {string} text @param {Element} symbol */
  const add = (text, symbol) => box.appendChild(made("span", "kind")).append(symbol, text);
  /** @param {string} text @param {string} style @param {number} half of its width */
  const group = (text, style, half) => {
    const picture = svg("svg", { viewBox: `${-half} ${-half} ${2 * half} ${2 * half}`, "aria-hidden": "true" });
    add(text, picture);
    return svg("g", { class: `${style} t1` }, picture);
  };

  for (const [style, text] of Object.entries(NODES)) {
    const node = group(text, `figure ${style}`, 24);
    if (style === "leader") svg("path", { d: CROWN, class: "crown", transform: "translate(0 74)" }, node);
    else svg("circle", { r: 19, class: "body" }, node);
  }
  svg("path", { d: "M0-18a18 18 0 1 1-18 18", class: "timer" },
    group("what is left of an election timeout", "figure", 24));
  svg("path", { d: "M-13 0H16", class: "cut-symbol" }, group("cut link", "", 14));
  for (const [kind, text] of Object.entries(LETTERS)) {
    svg("path", { d: shapeOf(kind) }, group(text, `sign ${kind}`, 13));
  }
  svg("path", { d: shapeOf("append"), opacity: 0.3 }, group("fading: it is lost", "sign append", 13));
  const waiting = group("still waiting at the end", "sign append waiting", 16);
  svg("circle", { r: 15, class: "reach" }, waiting);
  svg("path", { d: shapeOf("append") }, waiting);
  for (const [style, text] of Object.entries(CELLS)) add(text, made("span", `cell t1 ${style}`));
}
