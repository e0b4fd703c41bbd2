// The earliest moment at which a job can start by itself, and all that its card says of that.
// `earliest_start` in client/reports/next_start.py is the same rule for `raftctl jobs`.

import { holds } from "./reports.js";
import { duration, moment, steadied } from "./words.js";

/**
 * @typedef {import("./reports.js").Board} Board
 * @typedef {object} Start Moments are by the browser's clock, but come from the boards' countdowns.
 * @property {number} earliestMs before which no run starts, unless someone gives a command
 * @property {number} pauseEndMs before which its own pause doesn't end
 * @property {number} dueMs before which the next run isn't due; 0 unless a holder counts that down
 * @property {number} namedMs the time of that run, which for `at` is by the boards' clock; or 0
 */

const DUE_ERROR_S = 3; // of a board's countdown, which has whole seconds and takes time to arrive
const DUE_AGE_S = 1; // of that countdown, when the board reports it
const PAUSE_LAG_S = 65; // The boards count a pause and an interval down once a minute.
const PAUSE_JITTER_S = 10; // between the ends that two of those counts give
const CLOCK_ERROR_S = 600; // assumed between the browser and the boards, if no countdown shows it

/** Whether overruns have stopped the job. @param {any} state */
export const isStopped = (state) => typeof state?.overrun_pin === "number";

/** Whether the last known state has a pause or a stop. @param {any} state */
export const hasPause = (state) => !!state && state.paused_s !== 0;

/** Whether it may hold a lock without this page seeing that. @param {Board} board */
export const isUnread = (board) => !board.isFresh && !board.isGone;

/** Turns the countdowns of one job into moments, which stay true while no board replies. */
export class Countdowns {
  /** @param {string} name */
  constructor(name) {
    this.name = name;
    /** @type {number|null} as last read */
    this.pausedS = 0;
    this.readAt = 0;
    this.datedEndMs = this.dueMs = this.steadyDueMs = NaN;
    /** An interval's stored count, and the earliest due time by that while its holder is unread */
    this.waitS = this.datedDueMs = this.storedDueMs = 0;
    /** The latest command that may have shortened the pause */
    this.order = { endMs: Infinity, repliedAt: 0 };
  }

  /** @param {import("./app.js").Job} job @param {import("./app.js").Picture} picture */
  update({ state, at, isSchedule }, { boards, isCurrent }) {
    const holder = boards.find((board) => board.isFresh && holds(board, this.name));
    this.dueMs = (holder?.at ?? NaN) + 1000 * (holder?.jobs.get(this.name)?.[3] ?? NaN);
    this.steadyDueMs = steadied(this.steadyDueMs, this.dueMs, DUE_ERROR_S);
    if (!state || !isCurrent) return;
    // A pause goes on while nobody can store its count, so a number that stands still is no news.
    // For a schedule, only a holder stores it.
    const hasChanged = state.paused_s !== this.pausedS;
    const isRecent = !isSchedule || holder || boards.some(isUnread) || hasChanged && at - this.readAt < 1000 * PAUSE_LAG_S;
    if (hasChanged || Number.isNaN(this.datedEndMs)) {
      const endMs = state.paused_s === null ? Infinity : isRecent ? at + 1000 * (state.paused_s - PAUSE_LAG_S) : NaN;
      this.datedEndMs = steadied(this.datedEndMs, endMs, 0, PAUSE_JITTER_S);
    }
    if (state.wait_s !== this.waitS) this.datedDueMs = at + 1000 * (state.wait_s - PAUSE_LAG_S);
    this.storedDueMs = !holder && boards.some(isUnread) && this.datedDueMs || 0;
    [this.pausedS, this.waitS, this.readAt] = [state.paused_s, state.wait_s, at];
  }

  /** The earliest end of the pause; 0 if there is none, or if its count can't be dated. */
  get pauseEndMs() {
    const { endMs, repliedAt } = this.order;
    return Math.min(this.pausedS !== 0 && this.datedEndMs || 0, this.readAt > repliedAt ? Infinity : endMs);
  }

  /** A command counts as stored until a later read. @param {number} seconds of its pause @param {Promise<unknown>} reply */
  async noteOrder(seconds, reply) {
    const endMs = Math.min(this.pauseEndMs, Date.now() + 1000 * (seconds - PAUSE_LAG_S));
    const order = this.order = { endMs, repliedAt: Infinity };
    await reply;
    order.repliedAt = Date.now();
  }
}

/**
 * Each fact gives a lower bound, and the latest of those counts. What isn't known gives none.
 * @param {any} state the last known @param {boolean} isCurrent @param {Countdowns} countdowns
 * @param {boolean} waitsForDue it is a schedule, and has no run that may go on after an interruption
 * @param {number} lockEndMs the earliest end of the pause of any lock that it may share
 * @returns {Start}
 */
export function earliestStart(state, isCurrent, countdowns, waitsForDue, lockEndMs) {
  const { pauseEndMs } = countdowns, isLockPaused = state?.problem === "paused";
  const isPlanned = isCurrent && !!state && waitsForDue && ["", "overdue", "paused"].includes(state.problem);
  const dueMs = isPlanned && Math.min(countdowns.dueMs, countdowns.steadyDueMs) - 1000 * DUE_AGE_S || 0;
  const namedMs = isPlanned && (1000 * state.next_utc || countdowns.steadyDueMs) || 0;
  // In a pause the card shows no countdown, so its warning has to come as early as for the pause.
  const marginS = !dueMs ? CLOCK_ERROR_S : hasPause(state) || isLockPaused ? PAUSE_LAG_S : DUE_ERROR_S;
  const plannedMs = dueMs || namedMs ? (dueMs || namedMs) - 1000 * marginS : isPlanned ? countdowns.storedDueMs : 0;
  const earliestMs = Math.max(pauseEndMs, isLockPaused ? lockEndMs : 0, plannedMs);
  return { earliestMs, pauseEndMs, dueMs, namedMs };
}

/** Empty if nothing holds the job back, and no time is known. @param {Start} start @param {any} state @param {boolean} isCurrent */
export function startText({ earliestMs, pauseEndMs, dueMs, namedMs }, state, isCurrent) {
  const now = Date.now(), isTimed = now < pauseEndMs && pauseEndMs < Infinity;
  const until = isTimed ? ` until ${moment(pauseEndMs)} at least` : "";
  if (!isCurrent) {
    const doubt = pauseEndMs > now ? "" : ", but that may be over";
    return hasPause(state) ? `When last known, it was ${isStopped(state) ? "stopped" : "paused"}${until}${doubt}.` : "";
  }
  if (isStopped(state)) return "Stopped until you end that. First check what should switch it off.";
  if (pauseEndMs > now) return `Paused${until || " until you end that"}.`;
  if (hasPause(state)) {
    return `The pause may end at any moment.${earliestMs > now ? ` No run starts before ${moment(earliestMs)}.` : ""}`;
  }
  if (state?.problem === "paused") return "No run starts until that has ended.";
  if (!namedMs) return earliestMs > now ? `No run starts before ${moment(earliestMs)}.` : "";
  const clock = Math.abs(namedMs - dueMs) < 60000 ? "" : " by the boards' clock";
  if (dueMs && dueMs - now < 1000) return "The next run is due.";
  return `Next run ${moment(namedMs)}${clock}${dueMs ? `, in ${duration((dueMs - now) / 1000)}` : ""}.`;
}

/** Empty while no run can start. @param {Start} start @param {any} state null unless it is current */
export function warningText({ earliestMs }, state) {
  if (earliestMs > Date.now()) return "";
  const start = state?.problem === "setting" ? "Once that setting is allowed, the job" : "The job";
  return `${start} may start by itself at any moment. Cut its power before you work on it.`;
}
