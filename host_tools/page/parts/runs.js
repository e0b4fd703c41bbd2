// Whether a job runs. A stored record may outlast its board, so only a fresh report counts.

import { holds } from "./reports.js";

/**
 * @typedef {import("./reports.js").Board} Board
 * @typedef {""|"running"|"stopping"|"checking"|"interrupted"|"unseen"} Phase
 *   "stopping": a board goes on with a run that is recorded as stopped. The last three are of a run
 *   that was going on. "checking": its board has stopped reporting it, which may be its normal end.
 *   "unseen": the page can't tell.
 */

export class RunWatch {
  /** @param {string} name */
  constructor(name) {
    this.name = name;
    /** @type {Phase} */
    this.phase = "";
    this.board = 0; // on which a run was going on, by the latest record or report
    this.boardAt = this.differsAt = 0; // the time of that; since when record and report differ
    this.difference = "";
    this.isNew = false; // the state doesn't have the run that was reported
    this.isInDoubt = false; // record and report differ, and haven't both been read again
  }

  /**
   * @param {import("./app.js").Job} job @param {import("./app.js").Picture} picture
   * @returns {Board|undefined} the board that holds the job's lock
   */
  update({ state, at, isSchedule }, { boards, isCurrent }) {
    const holder = boards.find((board) => board.isFresh && holds(board, this.name));
    const isRecorded = state?.result === "running";
    const runS = holder?.jobs.get(this.name)?.[5];
    const hasRun = typeof runS === "number";
    const isWaiting = holder?.active.get(this.name)?.[2]; // a shared lock is taken before its run
    const runner = (isSchedule ? hasRun : !isWaiting) ? holder : undefined;
    if (at > this.boardAt) [this.board, this.boardAt] = [isRecorded ? state.board : 0, at];
    if (runner) [this.board, this.boardAt] = [runner.id, runner.at];
    // A board's report may outlast the record's end of that run, which was on the same board.
    const isEnded = runner?.id === state?.board && (runner?.at ?? NaN) - 1000 * runS < at;
    this.isNew = !isRecorded && !isEnded;

    const board = boards.find(({ id }) => id === this.board);
    const isGone = !!board?.isGone && boards.some((one) => one.isFresh);
    const differs = isSchedule && (runner ? isCurrent && !isRecorded : isGone || board?.isFresh);
    const difference = differs ? [this.board, !runner].join() : "";
    if (difference !== this.difference) [this.difference, this.differsAt] = [difference, Date.now()];
    const isConfirmed = isGone || (!isCurrent || at > this.differsAt) && (board?.at ?? 0) > this.differsAt;
    this.isInDoubt = !!differs && !isConfirmed;
    if (runner) {
      const isStopped = differs && state?.result === "stopped" && state.board === runner.id;
      this.phase = isStopped && isConfirmed ? "stopping" : "running";
      if (isStopped) this.boardAt = 0; // Its end will be no interruption.
    } else if (!this.board || !isSchedule) this.phase = "";
    else if (!differs) this.phase = "unseen";
    else this.phase = isConfirmed ? "interrupted" : "checking";
    return holder;
  }
}
