// Polls the boards, draws all parts of the page from one picture, and sends changes.
// raft_page/api.py describes the rows.

import { boardLine } from "./boards.js";
import { at, setChildren, setText } from "./dom.js";
import { JobCard } from "./jobs.js";
import { hasPause } from "./next_start.js";
import { isOutage, labelOf, refusalText } from "./phrases.js";
import { readingLine, updatedReadings } from "./readings.js";
import { noteReports, reportedBoards } from "./reports.js";
import { SettingRow } from "./settings.js";
import { Verdict } from "./verdict.js";
import { duration, setZone } from "./words.js";

/**
 * @typedef {import("./reports.js").Rows} Rows
 * @typedef {object} Source Its promises are rejected if no reply comes, or with a Refusal.
 * @property {(verdictS: number) => Promise<Rows>} read verdictS: the age that a verdict may have
 * @property {(periodMs: number) => void} refresh requests the boards' reports that are older
 * @property {(action: string, name: string, value: string) => Promise<Rows>} request
 * @typedef {object} Picture
 * @property {import("./reports.js").Board[]} boards
 * @property {boolean} isCurrent whether the stored values have just been read through a leader
 * @property {number} readAt when they last were
 * @typedef {{ isSchedule: boolean, state: any, at: number }} Job state: the last known; at: its time
 * @typedef {Pick<App, "change" | "history" | "skips">} Actions
 */

const CURRENT_S = 5; // GRACE_S of ops/page.py
const POLL_MS = 3000;
const HURRIED_MS = 1000; // while a change is taking effect, or something is in doubt
const HURRY_MS = 5000;
const STALE_MS = 7000; // after the last reply
const NEVER_S = 1000000;

/** @param {Rows} rows @param {string} type @returns {Rows} without their first field */
export const rowsOf = (rows, type) => rows.filter((row) => row[0] === type).map((row) => row.slice(1));

/** Why a reply is missing or incomplete, if a board has said so. @param {Rows} rows @returns {string} */
const refusalIn = (rows) => rows.find(([type]) => type === "refused" || type === "unknown")?.[1] ?? "";

/** Whether that reply to `state` was read through a leader. @param {Rows} rows */
export const isCurrentState = (rows) => rowsOf(rows, "cluster")[0]?.[1] < CURRENT_S && !refusalIn(rows);

export class Refusal extends Error {
  /** @param {number} status @param {string} text */
  constructor(status, text) {
    super(text.trim().slice(0, 200));
    this.status = status;
  }
}

export class App {
  /** @param {Source} source */
  constructor(source) {
    this.source = source;
    this.verdict = new Verdict();
    /** @type {Map<string, JobCard>} */
    this.cards = new Map();
    /** @type {Map<string, Job>} */
    this.jobs = new Map();
    /** @type {Map<string, SettingRow>} by declaration */
    this.settings = new Map();
    /** @type {Rows} */
    this.readings = [];
    /** @type {number[]} of the boards that the verdict leaves out */
    this.clients = [];
    this.refusal = "";
    this.readAt = this.repliedAt = this.sentAt = this.polledAt = 0;
    this.isPolling = this.isOn = this.hasFailed = this.wasCurrent = false;
    setInterval(() => this.tick(), HURRIED_MS / 4);
    document.onvisibilitychange = () => this.tick();
  }

  /** @param {boolean} isOn */
  show(isOn) {
    this.isOn = isOn;
    this.refusal = "";
    this.hasFailed = false;
    this.polledAt = 0;
    this.draw();
    at("main").hidden = !isOn;
  }

  /** A page that nobody sees costs the boards nothing. */
  tick() {
    if (!this.isOn || document.hidden) return;
    const isChanging = Date.now() - this.sentAt < HURRY_MS || [...this.jobs.keys()].some((job) => this.cards.get(job)?.watch.isInDoubt);
    const isHurried = isChanging || !this.verdict.isCurrent && !this.hasFailed;
    if (!this.isPolling && Math.abs(Date.now() - this.polledAt) >= (isHurried ? HURRIED_MS : POLL_MS)) this.poll();
    this.source.refresh(isChanging ? HURRIED_MS : POLL_MS);
    this.draw();
  }

  async poll() {
    const began = this.polledAt = Date.now();
    this.isPolling = true;
    const rows = await this.source.read(this.verdict.wantedS)
      .catch((error) => error instanceof Refusal ? [["refused", error.message]] : []);
    this.isPolling = false;
    this.refusal = refusalIn(rows);
    this.hasFailed = !rowsOf(rows, "cluster").length;
    this.wasCurrent = isCurrentState(rows);
    if (!this.hasFailed) this.take(rows, began);
    this.draw();
  }

  /** A reply that isn't current removes nothing, so all buttons stay. @param {Rows} rows @param {number} began */
  take(rows, began) {
    const [[name, ageS, boards, zone]] = rowsOf(rows, "cluster");
    setText(at("name"), document.title = name);
    setZone(zone || "UTC");
    noteReports(rows, began, true);
    this.verdict.take(rowsOf(rows, "verdict")[0], began);
    this.clients = boards.filter((/** @type {any[]} */ board) => board[3]).map((/** @type {any[]} */ [id]) => id);
    this.repliedAt = Date.now();
    const settings = new Map(this.settings);
    if (this.wasCurrent) {
      this.readAt = began;
      this.jobs.clear();
      this.settings.clear();
    }
    for (const [type, job, state] of rows.filter(([type]) => type === "job" || type === "exclusive")) {
      this.jobs.set(job, { isSchedule: type === "job", state, at: began });
    }
    const knownAt = this.wasCurrent ? began : ageS < NEVER_S ? began - 1000 * Math.max(ageS, 2 * CURRENT_S) : 0;
    for (const [declared, value] of rowsOf(rows, "setting")) {
      const key = JSON.stringify(Object.entries(declared).sort());
      const row = settings.get(key) ?? new SettingRow(declared, this);
      this.settings.set(key, row);
      row.take(value, knownAt);
    }
    this.readings = updatedReadings(this.readings, rowsOf(rows, "reading"), this.wasCurrent);
  }

  draw() {
    const hasReply = !this.hasFailed && Math.abs(Date.now() - this.repliedAt) < STALE_MS;
    const isCurrent = hasReply && this.wasCurrent, settings = [...this.settings.values()];
    const own = reportedBoards(new Map()), judged = own.map(({ id }) => id).filter((id) => !this.clients.includes(id));
    if (this.repliedAt) {
      this.verdict.noteBasis([
        [...this.jobs.values()].flatMap(({ state }) => state ? [state.cut, state.missed, state.problem] : []),
        own.filter((board) => board.isFaulty || board.isFresh && !board.leader).map(({ id, isFaulty }) => [id, isFaulty]),
        own.flatMap(({ jobs }) => [...jobs].filter(([, [state]]) => state === "failed").map(([job]) => job)),
        settings.map((row) => row.stored === null), this.readings.map(([, value]) => value === null), this.wasCurrent,
      ]);
    }
    const boards = reportedBoards(this.verdict.heard(hasReply ? judged : []));
    const picture = { boards, isCurrent, readAt: this.readAt };
    this.drawJobs(picture);
    setChildren(at("readings"), this.readings.map((row) => readingLine(row, isCurrent)));
    setChildren(at("settings"), settings.map((row) => row.root));
    for (const row of settings) row.draw(picture);
    setChildren(at("boards"), boards.map(boardLine));
    const labels = new Map([...this.jobs.keys()].map((job) => [job, labelOf(job)]));
    for (const { name, unit } of [...settings.map((row) => row.declared), ...this.readings.map(([one]) => one)]) {
      labels.set(name, labelOf(name, unit));
    }
    this.verdict.draw(picture, hasReply || !this.repliedAt && !this.hasFailed, labels);
    setText(at("stale"), isCurrent ? "" : this.staleText(boards, hasReply));
    document.body.classList.toggle("stale", !isCurrent);
  }

  /** @param {Picture} picture */
  drawJobs(picture) {
    for (const [job, report] of picture.boards.flatMap((board) => board.isFresh ? [...board.jobs] : [])) {
      this.jobs.set(job, { state: null, at: 0, ...this.jobs.get(job), isSchedule: report.length > 3 });
    }
    const shown = [...this.jobs].sort().map(([name, job]) => {
      const card = this.cards.get(name) ?? new JobCard(name, this);
      this.cards.set(name, card);
      card.countdowns.update(job, picture);
      return { card, job };
    });
    // The boards don't say which lock a schedule shares, so it may be any that is paused.
    const ends = shown.filter(({ job }) => !job.isSchedule && hasPause(job.state)).map(({ card }) => card.countdowns.pauseEndMs);
    for (const { card, job } of shown) card.draw(job, picture, ends.length && Math.min(...ends));
    setChildren(at("jobs"), shown.map(({ card }) => card.root));
  }

  /** @param {import("./reports.js").Board[]} boards @param {boolean} hasReply */
  staleText(boards, hasReply) {
    if (!this.repliedAt && !this.hasFailed) return "";
    const answering = boards.filter((board) => board.isFresh);
    let why = "The boards are slow to reply.";
    if (this.refusal && !isOutage(this.refusal)) why = `Refused: ${refusalText(this.refusal)}.`;
    else if (answering.length && !answering.some((board) => board.leader)) why = "Too few boards are in touch with each other.";
    else if (!answering.length) why = hasReply || this.hasFailed ? "No reply. The page keeps trying." : "Asking the boards…";
    if (!this.readAt) return why;
    return `${why} Settings and past runs are as last known, ${duration((Date.now() - this.readAt) / 1000)} ago.`;
  }

  /** Sends a change, and returns the row of its outcome. @param {string} action @param {string} name @param {string} value */
  async change(action, name, value) {
    const rows = await this.source.request(action, name, value).catch(() => []);
    this.sentAt = Date.now();
    this.polledAt = 0;
    return rows[0] ?? ["unknown"];
  }

  /** What the jobs' cards say of times that they leave out. @returns {string[]} */
  skips() {
    return [...this.cards.values()].map((card) => card.skip.textContent).filter(Boolean);
  }

  /** The runs of a schedule; null if they can't be read now. @param {string} name */
  async history(name) {
    const rows = await this.source.request("history", name, "").catch(() => null);
    return rows?.every((row) => row[0] === "run") ? rows.map((row) => row[1]) : null;
  }
}
