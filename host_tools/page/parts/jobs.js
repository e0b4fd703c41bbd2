// The card of a job: its state, its next run, its buttons and its history.

import { button, element, setText } from "./dom.js";
import { RunHistory } from "./history.js";
import { Countdowns, earliestStart, hasPause, isStopped, isUnread, startText, warningText } from "./next_start.js";
import { Outcome } from "./outcome.js";
import { labelOf, reasonText } from "./phrases.js";
import { RunWatch } from "./runs.js";
import { ASKING, capitalized, duration, moment } from "./words.js";

/**
 * @typedef {import("./reports.js").Board} Board
 * @typedef {import("./app.js").Picture} Picture
 */

const PAUSES = [["for an hour", "3600"], ["for a day", "86400"], ["for a week", "604800"],
  ["until I end it", "end"]];
/** @type {Record<string, string>} */
const PROBLEMS = {
  time: "It waits, because the boards don't know the time of day.",
  setting: "It is stopped by a setting that isn't allowed.",
  overdue: "Its run takes longer than planned.",
  waiting: "A run waits for its output or a reading.",
  paused: "Its runs are skipped, because what it shares with other jobs is paused or stopped.",
};

export class JobCard {
  /** @param {string} name @param {import("./app.js").Actions} actions */
  constructor(name, actions) {
    this.name = name;
    this.outcome = new Outcome(actions);
    this.watch = new RunWatch(name);
    this.history = new RunHistory(name, actions);
    /** @type {any} the last known */
    this.state = null;
    /** @type {Board[]} */
    this.boards = [];
    this.countdowns = new Countdowns(name);
    this.badge = element("span", "pill");
    this.next = element("p", "next");
    this.skip = element("p", "skip");
    this.problem = element("p", "bad");
    this.activity = element("p", "activity");
    this.run = button("Run now", () => {
      const runs = this.state?.runs;
      const until = (/** @type {string} */ text) => () => this.state?.runs === runs && !this.watch.phase ? text : "";
      // The boards drop a request that an outage has made too old.
      this.outcome.send(["run", name, ""], until("A run is requested."), until("The requested run hasn't started."));
    }, "main");
    this.stop = button("Stop", () => this.sendStop(), "main");
    this.unpause = button("End the pause", () => this.sendUnpause());
    const length = element("select", "", ...PAUSES.map(([text, value]) => new Option(text, value)));
    length.setAttribute("aria-label", `How long to pause ${labelOf(name)}`);
    const pause = button("Pause", () => this.sendPause(length.value.replace("end", "")));
    this.pause = element("div", "row", pause, length);
    const buttons = element("div", "row buttons", this.run, this.stop, this.unpause, this.pause);
    this.root = element("article", "card job", element("div", "row", element("h3", "", labelOf(name)), this.badge),
      this.activity, this.next, this.skip, this.problem, buttons, this.outcome.root, this.history.list, this.history.more);
  }

  sendStop() {
    const { runs, result } = this.state ?? {};
    const isStored = () => this.state?.result === "stopped" && (this.state.runs !== runs || result !== "stopped");
    this.outcome.insist(["stop", this.name, ""], (reply, isRead) => this.stopText(reply[1], isRead), isStored);
  }

  /** @param {string} seconds empty for a pause without an end */
  sendPause(seconds) {
    const lengthS = +seconds || Infinity, sentAt = Date.now();
    const isStored = () => {
      const leftS = hasPause(this.state) ? this.state.paused_s ?? Infinity : NaN;
      return leftS <= lengthS && leftS >= lengthS - (Date.now() - sentAt) / 1000;
    };
    const reply = this.outcome.insist(["pause", this.name, seconds], (_, isRead) => this.pauseText(isRead), isStored);
    if (hasPause(this.state) && !isStopped(this.state)) this.countdowns.noteOrder(lengthS, reply);
  }

  sendUnpause() {
    const [lasts, text] = isStopped(this.state) ? [isStopped, "The stop is over."] : [hasPause, "The pause is over."];
    this.countdowns.noteOrder(0, this.outcome.send(["unpause", this.name, ""], (_, isRead) => isRead && lasts(this.state) ? "" : text));
  }

  /**
   * Stop and Pause stay in an outage, because a run may have started since the last reply.
   * @param {import("./app.js").Job} job @param {Picture} picture @param {number} lockEndMs see `earliestStart`
   */
  draw(job, picture, lockEndMs) {
    const { isSchedule } = job, holder = this.watch.update(job, picture), { phase } = this.watch;
    const state = picture.isCurrent ? job.state : null;
    this.state = job.state;
    this.boards = picture.boards;
    const reporting = holder ? [holder] : picture.boards.filter((board) => board.isFresh);
    // In an outage, each board's reason only repeats the banner.
    const reason = picture.isCurrent && reporting.map((board) => board.jobs.get(this.name)?.[2]).find(Boolean);
    const isRunning = phase === "running" || phase === "stopping";
    const isPaused = hasPause(job.state);
    setText(this.badge, this.badgeText(state, isSchedule, holder));
    this.badge.className = `pill ${isRunning ? "on" : phase}`;
    setText(this.unpause, isStopped(job.state) ? "End the stop" : "End the pause");
    setText(this.problem, isStopped(state)
      ? `Pin ${state.overrun_pin} was on for longer than its safety limit, twice within seven days.`
      : [PROBLEMS[state?.problem], reason && capitalized(reasonText(reason))].filter(Boolean).join(" "));
    setText(this.activity, this.activityText(isSchedule, holder));
    this.run.hidden = this.stop.hidden = !isSchedule;
    this.run.disabled = !!phase || !!state && isPaused;
    this.stop.classList.toggle("main", !!phase);
    this.unpause.hidden = !isPaused;
    this.pause.hidden = isStopped(state);
    setText(this.skip, skipText(state));
    // A run whose board still holds the lock has come to its end, and won't go on.
    const mayGoOn = !!phase && !isRunning && !(phase === "checking" && holder?.id === this.watch.board);
    const start = earliestStart(job.state, picture.isCurrent, this.countdowns, isSchedule && !mayGoOn, lockEndMs);
    const warning = isRunning || this.isLock() ? "" : warningText(start, state);
    const text = startText(start, job.state, picture.isCurrent) || this.unnamedText(isSchedule, holder, state);
    setText(this.next, `${text} ${warning}`.trim());
    if (state && isSchedule) this.history.follow(job, holder?.id ?? 0);
    if (isSchedule) this.history.draw(job.state, this.watch);
    this.outcome.draw(picture, this.badge.textContent);
  }

  /**
   * In place of the next start.
   * @param {boolean} isSchedule @param {Board|undefined} holder @param {any} state null unless it is current
   */
  unnamedText(isSchedule, holder, state) {
    if (isSchedule && !state || !isSchedule && (holder || this.isFree())) return "";
    if (!holder && this.boards.some((board) => board.role === ASKING)) return "Still asking the boards…";
    if (isSchedule) {
      const isHidden = !holder && !state.problem && this.boards.some(isUnread);
      return `The next run's time isn't known${isHidden ? " here: this page can't read the board that counts it down" : ""}.`;
    }
    if (this.boards.every((board) => board.isFresh)) return "No board is running it.";
    return `It may be ${this.isLock() ? "held" : "running"} now, on a board that this page can't read.`;
  }

  /** Whether it is only a lock, which nobody holds between two uses. */
  isLock() {
    const having = this.boards.filter((one) => one.isFresh && one.jobs.has(this.name));
    return having.length > 0 && having.every((one) => one.locks.includes(this.name));
  }

  /** Of a job without a holder. A silent board may still hold it. */
  isFree() {
    return this.isLock() && this.boards.every((one) => one.isFresh);
  }

  /** @param {any} state null unless it is current @param {boolean} isSchedule @param {Board|undefined} holder */
  badgeText(state, isSchedule, holder) {
    const { phase, board } = this.watch;
    if (phase === "running" || phase === "stopping") return `${phase} on board ${board}`;
    if (phase) return { interrupted: phase, checking: "checking…", unseen: "unknown" }[phase];
    if (isStopped(state)) return "stopped";
    if (state && state.paused_s !== 0) return "paused";
    if (state && isSchedule) return state.result === "stopped" ? "run stopped" : "idle";
    if (holder && !isSchedule) return "waiting";
    if (this.isFree()) return "free";
    return this.boards.every((one) => one.isFresh) ? "not running" : "unknown";
  }

  /** @param {boolean} isSchedule @param {Board|undefined} holder */
  activityText(isSchedule, holder) {
    const { phase, board } = this.watch, [isOn, leftS] = holder?.active.get(this.name) ?? [];
    if (phase === "unseen") return `Last known: a run has started on board ${board}. This page can't see whether it goes on.`;
    if (phase === "interrupted") return this.interruptionText();
    if (phase === "stopping") {
      const output = isOn === false ? "Its output is off. " : "";
      return `${output}The run hasn't ended on board ${board} yet, and may be cleaning up. A board that is cut off stops by itself.`;
    }
    if (holder && !phase && !isSchedule) return `Board ${holder.id} holds it for a run that hasn't started yet.`;
    if (!holder || phase !== "running") return "";
    if (!isSchedule) return typeof isOn === "boolean" ? `Its output is ${isOn ? "on" : "off"}.` : "";
    const seconds = leftS - (Date.now() - holder.at) / 1000;
    return seconds >= 1 ? `${duration(seconds)} left, unless more steps follow.` : "";
  }

  /** An interrupted run may go on, unless its record rules that out. */
  interruptionText() {
    const isCut = this.state?.resumes === false && !this.watch.isNew;
    const { boards, watch } = this, isGone = boards.some((one) => one.id === watch.board && one.isGone);
    const cause = `Board ${watch.board} ${isGone ? "doesn't answer" : "no longer runs it"}.`;
    const working = boards.filter((one) => one.isFresh && one.leader);
    const isReady = working.some((one) => ["waiting", "running"].includes(one.jobs.get(this.name)?.[0]));
    if (isCut) return `${cause} The run won't be continued.`;
    if (isReady) return `${cause} ${isGone ? "Another" : "A"} board takes over, unless it is too late for this run.`;
    if (working.length) return `${cause} No board that this page can read is ready to take over. The run may go on once one is.`;
    return `${cause} The run goes on by itself when enough boards are in touch again, unless it is too late by then.`;
  }

  /** A stopped job takes no pause. @param {boolean} isRead whether the state is later than the reply */
  pauseText(isRead) {
    if (isStopped(this.state)) return "It is stopped already, so no pause is saved.";
    return isRead && this.state?.paused_s === 0 ? "" : "The pause is saved.";
  }

  /** @param {string|undefined} ended the run, by the reply @param {boolean} isRead whether the state is later than that */
  stopText(ended, isRead) {
    const { phase, board } = this.watch, result = this.state?.result, hadRun = ended === "running";
    if (isRead && (hadRun ? result !== "stopped" : result === "running")) return "";
    if (phase === "running" || phase === "stopping") return `Stopping the run on board ${board}…`;
    if (!hadRun) return ended ? "The waiting run is cancelled." : "It doesn't run now.";
    const isUnreached = this.boards.some((one) => one.id === this.state?.board && one.isFaulty);
    return `The run is stopped.${isUnreached ? " Its board is out of reach, and switches off by itself." : ""}`;
  }
}

/** Why a daily schedule leaves out a time that is still to come. @param {any} state null unless it is current */
function skipText(state) {
  const ms = 1000 * state?.skips_utc;
  return ms > Date.now() && !state.problem ? `The run of ${moment(ms)} is skipped, since it would follow the last run too soon.` : "";
}
