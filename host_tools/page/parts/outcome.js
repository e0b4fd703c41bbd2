// The line that says what has become of a command. It goes when its cause has.

import { element, setText } from "./dom.js";
import { refusalText } from "./phrases.js";

/**
 * @typedef {import("./app.js").Picture} Picture
 * @typedef {(reply: any[], isReadSince: boolean) => string} Done what a commit means by now; empty if
 *   it is outdated. isReadSince: whether the state was read after the reply.
 * @typedef {() => string} Overdue what still has to be said after MAX_MS; hidden in an outage
 */

const MIN_MS = 3000, MAX_MS = 15000; // for which it is shown while all is well
const UNKNOWN = "No reply: the change may have taken effect, or may yet. Check before you repeat it.";

export class Outcome {
  /** @param {import("./app.js").Actions} actions */
  constructor(actions) {
    this.actions = actions;
    this.root = element("p", "outcome");
    this.root.setAttribute("role", "status");
    /** @type {any[]} empty unless a reply is shown */
    this.reply = [];
    /** @type {Done} */
    this.done = () => "";
    /** @type {Overdue} */
    this.overdue = () => "";
    /** @type {string|null} what the subject was at the command; null once there has been an outage */
    this.cause = this.subject = "";
    this.count = this.at = 0;
    /** @type {{ action: string, isStored: () => boolean }|null} the command, if it was sent by `insist` */
    this.vital = null;
  }

  /** Returns the reply's row. @param {[string, string, string]} request @param {Done} done @param {Overdue} overdue */
  async send(request, done, overdue = () => "") {
    this.clear("Sending…");
    const count = this.count, reply = await this.actions.change(...request);
    if (count === this.count) Object.assign(this, { reply, done, overdue, at: Date.now(), cause: this.subject });
    return reply;
  }

  /**
   * As `send`, for a command that someone's safety may depend on. Its failure is shown until the
   * state has its effect, or until the next command.
   * @param {[string, string, string]} request @param {Done} done @param {() => boolean} isStored
   */
  insist(request, done, isStored) {
    const reply = this.send(request, done);
    this.vital = { action: request[0], isStored };
    return reply;
  }

  clear(text = "") {
    this.count++;
    this.vital = null;
    this.reply = [];
    this.show("weak", text);
  }

  /**
   * @param {Picture} picture @param {string} subject the state that a failure may be due to
   * @param {boolean} isKept its cause is known to last
   */
  draw({ isCurrent, readAt }, subject, isKept = false) {
    const [type, reason] = this.reply, ms = Date.now() - this.at;
    this.subject = subject;
    if (type === "committed") {
      const text = ms < MAX_MS ? this.done(this.reply, isCurrent && readAt > this.at) : this.overdue();
      if (!text) return this.clear();
      return ms < MAX_MS ? this.show(type, text) : this.show("weak", isCurrent ? text : "");
    }
    if (!type) return;
    if (!isCurrent) this.cause = null;
    const isOld = isCurrent && !isKept && ms > (subject === this.cause ? MAX_MS : MIN_MS);
    if (this.vital ? isCurrent && readAt > this.at && this.vital.isStored() : isOld) return this.clear();
    const refusal = `Refused: ${refusalText(`${reason}`)}.`;
    if (!this.vital) return this.show(type, type === "refused" ? refusal : UNKNOWN);
    const lost = `Your ${this.vital.action} wasn't stored`, advice = "Press the button again.";
    if (type !== "refused") this.show(type, `No reply. ${lost}, as far as this page can see. ${advice}`);
    else this.show(type, isOld ? `${lost}. ${advice}` : `${refusal} ${lost}.`);
  }

  /** @param {string} type @param {string} text */
  show(type, text) {
    this.root.className = `outcome ${type}`;
    setText(this.root, text);
  }
}
