// The line of a board: its role and its outputs.

import { element } from "./dom.js";
import { labelOf } from "./phrases.js";

/** @type {Record<string, string>} */
const ROLES = {
  precandidate: "looks for a leader",
  candidate: "stands for election",
  learner: "follower without a vote",
  out: "removed from the cluster",
  client: "client board",
};

/** @param {import("./app.js").Board} board */
export function boardLine({ id, role, isSilent, outputs }) {
  const pills = outputs.map(([pin, lock, isOn]) => element("span", isOn ? "pill on" : "pill",
    `${labelOf(lock)}, pin ${pin}: ${isOn === null ? "may be on" : isOn ? "on" : "off"}`));
  const words = element("p", isSilent ? "weak bad" : "weak", ROLES[role] ?? role);
  const line = element("div", "row board", element("div", "", `Board ${id}`, words),
    element("div", "outputs", ...pills));
  line.dataset.board = id;
  return line;
}
