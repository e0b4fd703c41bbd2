// What each board has last said of itself, and whether that is recent enough to be shown as true.

import { ASKING, NO_ANSWER } from "./words.js";

/**
 * @typedef {any[][]} Rows
 * @typedef {object} Board
 * @property {number} id
 * @property {string} role or why it has no report
 * @property {number} at the time of its report
 * @property {boolean} isReport it has reported the fields below
 * @property {boolean} isFresh it has just done so
 * @property {boolean} isFaulty its latest request has failed
 * @property {boolean} isGone it doesn't answer, and nothing shows that it runs
 * @property {number} leader
 * @property {any[][]} outputs
 * @property {Map<string, any[]>} jobs
 * @property {Map<string, any[]>} active
 * @property {string[]} locks its jobs that have no function, and so are only held when needed
 */

const FRESH_MS = 5000; // a poll, and the time that a slow board needs to reply
const SILENT_MS = 8000; // for which a silence counts; the next request may wait for a timeout

/** @type {Map<string, [any[], number]>} */
const latest = new Map();

/**
 * Takes the rows `board`, `peer` and `other`.
 * @param {Rows} rows @param {number} at @param {boolean} isRelayed another board has sent them
 */
export function noteReports(rows, at, isRelayed = false) {
  for (const row of rows.filter(([type]) => ["board", "peer", "other"].includes(type))) {
    const key = [row[1], isRelayed && row[0] !== "board"].join();
    if (at >= (latest.get(key)?.[1] ?? 0)) latest.set(key, [row, at]);
  }
}

/** @param {string} role of the boards whose rows no longer count */
export function forgetReports(role) {
  for (const [key, [row]] of latest) if (row[2] === role) latest.delete(key);
}

/** By id. @param {Map<number, boolean>} isHeard by the verdict: whether the cluster hears each board */
export function reportedBoards(isHeard) {
  const rank = (/** @type {Board} */ board) => board.isFresh ? 0 : board.isFaulty ? 1 : board.isReport ? 2 : 3;
  const boards = [...latest.values()].map(([row, at]) => boardOf(row, at))
    .sort((one, other) => one.id - other.id || rank(one) - rank(other) || other.at - one.at)
    .filter((board, i, all) => board.id !== all[i - 1]?.id);
  for (const board of boards) {
    for (const [job, [, ...report]] of board.jobs) {
      // A lock has one holder, so a later report of it means that this board has switched off.
      if (!holds(board, job) || !boards.some((other) => other.at > board.at && holds(other, job))) continue;
      board.jobs.set(job, ["waiting", ...report]);
      board.outputs = board.outputs.map(([pin, lock, isOn]) => [pin, lock, lock !== job && isOn]);
    }
    if (board.isFresh || !isHeard.has(board.id)) continue;
    if (!isHeard.get(board.id)) Object.assign(board, boardOf(["other", board.id, NO_ANSWER, true], Date.now()));
    else if (board.isGone) Object.assign(board, { isGone: false, role: "out of this page's reach" });
  }
  return boards;
}

/** Whether it has reported holding that job's lock. @param {Board} board @param {string} job */
export const holds = (board, job) => board.jobs.get(job)?.[0] === "running";

/** @param {any[]} row @param {number} at @returns {Board} */
function boardOf([type, id, role, ...fields], at) {
  const ageMs = Math.abs(Date.now() - at);
  if (role === NO_ANSWER && ageMs > SILENT_MS) return boardOf([type, id, ASKING], at);
  const isReport = type !== "other", isFaulty = !isReport && !!fields[0];
  const [leader = 0, outputs = [], jobs, , active, locks] = isReport ? fields : [];
  const mapOf = (/** @type {any} */ byName) => new Map(Object.entries(byName ?? {}));
  return {
    id, role, at, leader, outputs, isReport, isFaulty, jobs: mapOf(jobs), active: mapOf(active), locks: locks ?? [],
    isFresh: isReport && ageMs < FRESH_MS, isGone: role === NO_ANSWER,
  };
}
