// The line of a board: its role and its outputs.

import { element } from "./dom.js";
import { labelOf } from "./phrases.js";
import { ASKING } from "./words.js";

/** @type {Record<string, string>} */
const ROLES = {
  precandidate: "looks for a leader",
  candidate: "stands for election",
  learner: "follower without a vote",
  out: "removed from the cluster",
  client: "client board",
};

/** @param {import("./reports.js").Board} board */
export function boardLine({ id, role, isReport, isFresh, isFaulty, outputs }) {
  const level = (/** @type {boolean?} */ isOn) => !isFresh ? "unknown" : isOn === null ? "may be on" : isOn ? "on" : "off";
  const pills = outputs.map(([pin, lock, isOn]) => element("span", isOn && isFresh ? "pill on" : "pill",
    `${labelOf(lock)}, pin ${pin}: ${level(isOn)}`));
  const words = element("p", isFaulty ? "weak bad" : "weak", isReport && !isFresh ? ASKING : ROLES[role] ?? role);
  const line = element("div", "row board", element("div", "", `Board ${id}`, words),
    element("div", "outputs", ...pills));
  line.dataset.board = id;
  return line;
}
