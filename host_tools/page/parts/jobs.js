// The card of a job: its state, its next run, its buttons and its history.

import { button, element, setText } from "./dom.js";
import { RunHistory } from "./history.js";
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
  paused: "Its runs are skipped, because what it shares with other jobs is paused.",
};

export class JobCard {
  /** @param {string} name @param {import("./app.js").Actions} actions */
  constructor(name, actions) {
    const change = (/** @type {string} */ action, /** @type {import("./outcome.js").Done} */ done, value = "") =>
      this.outcome.send([action, name, value], done);
    this.name = name;
    this.outcome = new Outcome(actions);
    this.watch = new RunWatch(name);
    this.history = new RunHistory(name, actions);
    /** @type {any} the last known */
    this.state = null;
    /** @type {Board[]} */
    this.boards = [];
    this.badge = element("span", "pill");
    this.next = element("p", "next");
    this.problem = element("p", "bad");
    this.activity = element("p", "activity");
    this.run = button("Run now", () => {
      const runs = this.state?.runs;
      const until = (/** @type {string} */ text) => () => this.state?.runs === runs && !this.watch.phase ? text : "";
      // The boards drop a request that an outage has made too old.
      this.outcome.send(["run", name, ""], until("A run is requested."), until("The requested run hasn't started."));
    }, "main");
    this.stop = button("Stop", () => change("stop", (reply, isRead) => this.stopText(reply[1], isRead)), "main");
    this.unpause = button("End the pause", () =>
      change("unpause", (_, isRead) => isRead && this.state?.paused_s !== 0 ? "" : "The pause is over."));
    const length = element("select", "", ...PAUSES.map(([text, value]) => new Option(text, value)));
    length.setAttribute("aria-label", `How long to pause ${labelOf(name)}`);
    const pause = button("Pause", () => change("pause",
      (_, isRead) => isRead && this.state?.paused_s === 0 ? "" : "The pause is saved.", length.value.replace("end", "")));
    const buttons = element("div", "row buttons", this.run, this.stop, this.unpause,
      element("div", "row", pause, length));
    this.root = element("article", "card job", element("div", "row", element("h3", "", labelOf(name)), this.badge),
      this.activity, this.next, this.problem, buttons, this.outcome.root, this.history.list, this.history.more);
  }

  /**
   * Stop and Pause are always enabled, because a run may have started since the last reply.
   * @param {import("./app.js").Job} job @param {Picture} picture
   */
  draw(job, picture) {
    const { isSchedule } = job, holder = this.watch.update(job, picture), { phase } = this.watch;
    const state = picture.isCurrent ? job.state : null;
    this.state = job.state;
    this.boards = picture.boards;
    const reporting = holder ? [holder] : picture.boards.filter((board) => board.isFresh);
    // In an outage, each board's reason only repeats the banner.
    const reason = picture.isCurrent && reporting.map((board) => board.jobs.get(this.name)?.[2]).find(Boolean);
    const isRunning = phase === "running" || phase === "stopping";
    const isPaused = !!job.state && job.state.paused_s !== 0;
    const isStopped = typeof job.state?.overrun_pin === "number";
    setText(this.badge, this.badgeText(state, isSchedule, holder));
    this.badge.className = `pill ${isRunning ? "on" : phase}`;
    setText(this.unpause, isStopped ? "End the stop" : "End the pause");
    setText(this.problem, state && isStopped
      ? `Pin ${state.overrun_pin} was on for longer than its safety limit, twice within seven days.`
      : [PROBLEMS[state?.problem], reason && capitalized(reasonText(reason))].filter(Boolean).join(" "));
    setText(this.activity, this.activityText(isSchedule, holder));
    this.run.hidden = this.stop.hidden = !isSchedule;
    this.run.disabled = !!phase || !!state && isPaused;
    this.stop.classList.toggle("main", !!phase);
    this.unpause.hidden = !isPaused;
    const dueMs = (holder?.at ?? NaN) + 1000 * (holder?.jobs.get(this.name)?.[3] ?? NaN);
    if (state && (isSchedule || isPaused)) setText(this.next, nextRun(state, job.at, dueMs));
    else if (isPaused) setText(this.next, `When last known, it was ${isStopped ? "stopped" : "paused"}.`);
    else if (isSchedule) setText(this.next, "The next run's time isn't known.");
    else if (holder || this.isFree()) setText(this.next, "");
    else if (picture.boards.some((board) => board.role === ASKING)) setText(this.next, "Still asking the boards…");
    else setText(this.next, `No board that this page can read ${this.isLock() ? "holds" : "is running"} it.`);
    if (state && isSchedule) this.history.follow(job, holder?.id ?? 0);
    if (isSchedule) this.history.draw(job.state, this.watch);
    this.outcome.draw(picture, this.badge.textContent);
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
    if (typeof state?.overrun_pin === "number") return "stopped";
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
    if (phase === "stopping") return `Board ${board} hasn't followed the stop yet. If it is cut off, it stops by itself.`;
    if (holder && !phase && !isSchedule) return `Board ${holder.id} holds it for a run that hasn't started yet.`;
    if (!holder || phase !== "running") return "";
    if (!isSchedule) return typeof isOn === "boolean" ? `Its output is ${isOn ? "on" : "off"}.` : "";
    const seconds = leftS - (Date.now() - holder.at) / 1000;
    return seconds >= 1 ? `${duration(seconds)} left, unless more steps follow.` : "";
  }

  interruptionText() {
    const { boards, watch } = this, isGone = boards.some((one) => one.id === watch.board && one.isGone);
    const cause = `Board ${watch.board} ${isGone ? "doesn't answer" : "no longer runs it"}.`;
    const working = boards.filter((one) => one.isFresh && one.leader);
    const isReady = working.some((one) => ["waiting", "running"].includes(one.jobs.get(this.name)?.[0]));
    if (isReady) return `${cause} ${isGone ? "Another" : "A"} board takes over.`;
    if (working.length) return `${cause} No board that this page can read is ready to take over.`;
    const mayGoOn = 2 * boards.filter((one) => !one.isFresh).length > boards.length;
    return `${cause} The run has stopped${mayGoOn ? ", unless the silent boards still reach each other" : ""}.`;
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

/** @param {any} state @param {number} at when it was read @param {number} dueMs by the holder, or NaN */
function nextRun(state, at, dueMs) {
  if (typeof state.overrun_pin === "number") return "Stopped until you end that. First check what should switch it off.";
  if (state.paused_s === null) return "Paused until you end that.";
  if (state.paused_s) return `Paused until ${moment(at + 1000 * state.paused_s)}.`;
  if (state.problem === "paused") return "No run starts until the pause has ended.";
  const ms = 1000 * state.next_utc || dueMs;
  if (Number.isNaN(ms) || state.problem === "setting") return "The next run's time isn't known.";
  const left = (ms - Date.now()) / 1000;
  return left < 1 ? "The next run is due." : `Next run ${moment(ms)}, in ${duration(left)}.`;
}
