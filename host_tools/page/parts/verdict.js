// The headline: the cluster's verdict while it is current, and otherwise what the page knows itself.

import { at, setText } from "./dom.js";
import { verdictText } from "./phrases.js";

const HEALTHY_S = 30, UNHEALTHY_S = 10; // between two verdicts
const OVERDUE_MS = 10000; // after a board's last report, by which the next request has failed if it is dead

export class Verdict {
  constructor() {
    /** @type {any} the latest */
    this.health = null;
    this.basis = ""; // all that shows here of what a verdict depends on
    this.at = this.changedAt = 0; // when its survey began, at the earliest; when `basis` last changed
  }

  /** A verdict from before the last change of its basis may be wrong by now. */
  get isCurrent() {
    return !!this.health && this.at >= this.changedAt;
  }

  /** The age that the next one may have. */
  get wantedS() {
    return !this.isCurrent ? 0 : this.health.healthy ? HEALTHY_S : UNHEALTHY_S;
  }

  /** @param {any[]|undefined} row @param {number} began its request */
  take(row, began) {
    this.health = row?.[0];
    this.at = began - 1000 * (row?.[1] && row[1] + 1);
  }

  /** Whether the cluster hears each of those boards, as far as that is known. @param {number[]} ids */
  heard(ids) {
    const problems = this.isCurrent && this.health.problems?.join(";");
    const isSilent = (/** @type {number} */ id) => new RegExp(`\\b(node|client) ${id},unreachable`).test(problems);
    return new Map(typeof problems === "string" ? ids.map((id) => [id, !isSilent(id)]) : []);
  }

  /** @param {unknown} basis */
  noteBasis(basis) {
    const text = JSON.stringify(basis);
    if (this.basis && text !== this.basis) this.changedAt = Date.now();
    this.basis = text;
  }

  /** @param {import("./app.js").Picture} picture @param {boolean} hasReply @param {Map<string, string>} labels */
  draw({ boards, isCurrent }, hasReply, labels) {
    const gone = boards.filter((board) => board.isGone).map(({ id }) => id);
    const answering = boards.filter((board) => board.isFresh).map(({ id }) => id);
    let [text, type] = ["Checking whether all is well…", "old"];
    const isAnyLate = boards.some((board) => board.isReport && !board.isFresh && Date.now() - board.at < OVERDUE_MS);
    if (hasReply && this.isCurrent && (isCurrent && !isAnyLate || !this.health.healthy)) {
      [text, type] = [verdictText(this.health.text, labels, answering), this.health.healthy ? "good" : "bad"];
    } else if (gone.length && !boards.some((board) => board.isReport)) [text, type] = ["No board answers.", "bad"];
    else if (gone.length) [text, type] = [gone.map((id) => `Board ${id} doesn't answer.`).join(" "), "bad"];
    else if (!hasReply) text = "The health is unknown.";
    setText(at("verdict"), text);
    at("verdict").className = type;
  }
}
