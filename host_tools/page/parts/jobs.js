// The card of a job: its state, its next run, its buttons and its history.

import { button, element, setText } from "./dom.js";
import { RunHistory } from "./history.js";
import { Outcome } from "./outcome.js";
import { labelOf, reasonText } from "./phrases.js";
import { RunWatch } from "./runs.js";
import { ASKING, capitalized, duration, moment, steadied } from "./words.js";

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
const DUE_ERROR_S = 3; // of a board's countdown, which has whole seconds and takes time to arrive
const PAUSE_ERROR_S = 65; // The boards count a pause down once a minute.
const MAY_START = "The job may start by itself at any moment. Cut its power before you work on it.";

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
    this.dueMs = this.pauseEndMs = NaN;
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
    this.stop = button("Stop", () => change("stop", (reply, isRead) => this.stopText(reply[1], isRead)), "main");
    this.unpause = button("End the pause", () => isStopped(this.state)
      ? change("unpause", (_, isRead) => isRead && isStopped(this.state) ? "" : "The stop is over.")
      : change("unpause", (_, isRead) => isRead && this.state?.paused_s !== 0 ? "" : "The pause is over."));
    const length = element("select", "", ...PAUSES.map(([text, value]) => new Option(text, value)));
    length.setAttribute("aria-label", `How long to pause ${labelOf(name)}`);
    const pause = button("Pause", () => change("pause", (_, isRead) => this.pauseText(isRead), length.value.replace("end", "")));
    this.pause = element("div", "row", pause, length);
    const buttons = element("div", "row buttons", this.run, this.stop, this.unpause, this.pause);
    this.root = element("article", "card job", element("div", "row", element("h3", "", labelOf(name)), this.badge),
      this.activity, this.next, this.skip, this.problem, buttons, this.outcome.root, this.history.list, this.history.more);
  }

  /**
   * Stop and Pause stay in an outage, because a run may have started since the last reply.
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
    const dueMs = (holder?.at ?? NaN) + 1000 * (holder?.jobs.get(this.name)?.[3] ?? NaN);
    this.dueMs = steadied(this.dueMs, dueMs, DUE_ERROR_S);
    this.pauseEndMs = steadied(this.pauseEndMs, job.at + 1000 * (state?.paused_s || NaN), DUE_ERROR_S, PAUSE_ERROR_S);
    setText(this.skip, skipText(state));
    const named = state && (isSchedule || isPaused) ? nextRun(state, this.pauseEndMs, this.dueMs)
      : isPaused && `When last known, it was ${isStopped(job.state) ? "stopped" : "paused"}.`;
    // Whatever keeps the page from naming the next start, it warns of it.
    const warning = isRunning || this.isLock() ? "" : MAY_START;
    const why = warning && !picture.isCurrent ? "" : this.unnamedText(isSchedule, holder);
    setText(this.next, named || `${why} ${warning}`.trim());
    if (state && isSchedule) this.history.follow(job, holder?.id ?? 0);
    if (isSchedule) this.history.draw(job.state, this.watch);
    this.outcome.draw(picture, this.badge.textContent);
  }

  /** In place of the next start. @param {boolean} isSchedule @param {Board|undefined} holder */
  unnamedText(isSchedule, holder) {
    if (isSchedule) return "The next run's time isn't known.";
    if (holder || this.isFree()) return "";
    if (this.boards.some((board) => board.role === ASKING)) return "Still asking the boards…";
    return `No board that this page can read ${this.isLock() ? "holds" : "is running"} it.`;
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
    if (phase === "stopping") return `Board ${board} hasn't followed the stop yet. If it is cut off, it stops by itself.`;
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

/** Whether overruns have stopped the job. @param {any} state */
const isStopped = (state) => typeof state?.overrun_pin === "number";

/** Why a daily schedule leaves out a time that is still to come. @param {any} state null unless it is current */
function skipText(state) {
  const ms = 1000 * state?.skips_utc;
  return ms > Date.now() && !state.problem ? `The run of ${moment(ms)} is skipped, since it would follow the last run too soon.` : "";
}

/**
 * Empty if a run may start at a time that isn't known, as when it waits for something.
 * @param {any} state @param {number} pauseEndMs @param {number} dueMs by the holder, or NaN
 */
function nextRun(state, pauseEndMs, dueMs) {
  if (isStopped(state)) return "Stopped until you end that. First check what should switch it off.";
  if (state.paused_s === null) return "Paused until you end that.";
  if (state.paused_s) return `Paused until ${moment(pauseEndMs)}.`;
  if (state.problem === "paused") return "No run starts until that has ended.";
  const ms = 1000 * state.next_utc || dueMs;
  if (Number.isNaN(ms) || state.problem && state.problem !== "overdue") return "";
  const left = (ms - Date.now()) / 1000;
  return left < 1 ? "The next run is due." : `Next run ${moment(ms)}, in ${duration(left)}.`;
}
