// Keeps the page current, and sends changes. raft_page/api.py describes the rows.

import { boardLine } from "./boards.js";
import { at, setChildren, setText } from "./dom.js";
import { JobCard } from "./jobs.js";
import { labelOf, refusalText, verdictText } from "./phrases.js";
import { readingLine } from "./readings.js";
import { SettingRow } from "./settings.js";
import { duration } from "./words.js";

/**
 * @typedef {any[][]} Rows
 * @typedef {{ id: number, role: string, isSilent: boolean, outputs: any[][], jobs: Map<string, any[]>,
 *   active: Map<string, any[]> }} Board
 * @typedef {object} Source Its promises are rejected if no reply comes, or with a Refusal.
 * @property {(verdictS: number) => Promise<Rows>} read verdictS: the age that a verdict may have
 * @property {(action: string, name: string, value: string) => Promise<Rows>} request
 * @typedef {Pick<App, "change" | "history">} Actions
 */

export const CURRENT_S = 5; // GRACE_S of ops/page.py
const POLL_MS = 3000;
const HURRIED_MS = 1000; // while a change is taking effect, or a verdict is awaited
const HURRY_MS = 5000;
const STALE_MS = 10000;
const COMMITTED_MS = 15000; // for which that outcome is shown
const HEALTHY_S = 30, UNHEALTHY_S = 10; // between two verdicts
const NEVER_S = 1000000;
const UNKNOWN = "No reply: the change may have taken effect, or may yet. Check before you repeat it";

/** @param {Rows} rows @param {string} type @returns {Rows} without their first field */
export const rowsOf = (rows, type) => rows.filter((row) => row[0] === type).map((row) => row.slice(1));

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
    /** @type {Map<string, JobCard>} */
    this.cards = new Map();
    /** @type {Map<string, SettingRow>} */
    this.settings = new Map();
    /** @type {Map<string, boolean>} whether each job is a schedule */
    this.jobs = new Map();
    this.refusal = ""; // why the latest reply is missing or incomplete, if a board has said so
    this.picture = ""; // all that shows here of what a verdict depends on
    this.changedAt = this.readAt = this.sentAt = this.polledAt = this.ageS = 0;
    this.isPolling = this.isOn = this.isHealthy = this.hasVerdict = this.hasFailed = this.hasLeader = false;
    setInterval(() => this.tick(), HURRIED_MS / 4);
  }

  /** @param {boolean} isOn */
  show(isOn) {
    this.isOn = isOn;
    this.refusal = "";
    this.hasFailed = false;
    this.polledAt = 0;
    at("main").hidden = !isOn;
  }

  /** A page that nobody sees costs the boards nothing. */
  tick() {
    if (!this.isOn || document.hidden) return;
    const isHurried = Date.now() - this.sentAt < HURRY_MS || !this.hasVerdict && !this.hasFailed;
    const waited = Math.abs(Date.now() - this.polledAt);
    if (!this.isPolling && waited >= (isHurried ? HURRIED_MS : POLL_MS)) this.poll();
    this.drawAge();
  }

  async poll() {
    const began = Date.now();
    const usualS = this.isHealthy ? HEALTHY_S : UNHEALTHY_S;
    this.isPolling = true;
    const reply = await this.source.read(this.hasVerdict ? usualS : 0)
      .catch((error) => error instanceof Refusal ? [["refused", error.message]] : []);
    const rows = rowsOf(reply, "cluster").length ? reply : null;
    this.refusal = reply.find(([type]) => type === "refused" || type === "unknown")?.[1] ?? "";
    this.isPolling = false;
    this.hasFailed = !rows;
    if (began < this.sentAt) return; // it may show what was there before that change
    this.polledAt = Date.now();
    if (rows) this.draw(rows);
    this.drawAge();
  }

  drawAge() {
    const silentMs = Date.now() - this.readAt;
    const age = this.ageS < NEVER_S ? `${duration(this.ageS + silentMs / 1000)} old` : "out of date";
    let text = "";
    if (this.refusal) {
      text = `Refused: ${refusalText(this.refusal).replace(/\.$/, "")}.`;
      if (this.readAt && this.hasFailed) text += ` What you see is ${age}.`;
    } else if (!this.readAt) text = this.hasFailed ? "Nothing answers. The page keeps trying." : "";
    else if (this.hasFailed || silentMs > STALE_MS) text = `No reply: what you see is ${age}.`;
    else if (this.ageS >= CURRENT_S) {
      text = `${this.hasLeader ? "The leader's replies are late" : "No leader is in reach"}: jobs and settings are ${age}.`;
    }
    if (text && this.isHealthy) {
      setText(at("verdict"), "The health is unknown.");
      at("verdict").className = "old";
    }
    setText(at("stale"), text);
    document.body.classList.toggle("stale", !!text);
  }

  /** @param {Rows} rows */
  draw(rows) {
    const [[name, ageS]] = rowsOf(rows, "cluster");
    const boards = boardsOf(rows);
    const settings = rowsOf(rows, "setting");
    this.readAt = Date.now();
    this.ageS = ageS;
    this.hasLeader = boards.some((board) => board.role === "leader");
    setText(at("name"), document.title = name);
    const readings = rowsOf(rows, "reading");
    setChildren(at("readings"), readings.map(readingLine));
    this.drawJobs(rows, boards);
    this.drawSettings(settings);
    setChildren(at("boards"), boards.map(boardLine));
    const results = rowsOf(rows, "job").map(([, state]) => [state.cut, state.missed, state.problem]);
    const silent = boards.filter((board) => board.isSilent).map((board) => board.id);
    const misfits = [...settings, ...readings].filter(([, value]) => value === null).length;
    const declared = [...settings, ...readings].map(([one]) => one);
    const labels = new Map([...this.jobs.keys()].map((job) => [job, labelOf(job)]));
    for (const one of declared) labels.set(one.name, labelOf(one.name, one.unit));
    this.drawVerdict(rowsOf(rows, "verdict")[0], JSON.stringify([results, silent, misfits, ageS < CURRENT_S]), labels);
  }

  /** An incomplete reply removes no card, so its buttons stay. @param {Rows} rows @param {Board[]} boards */
  drawJobs(rows, boards) {
    const states = new Map();
    if (this.ageS < CURRENT_S && !this.refusal) this.jobs.clear();
    for (const [type, job, state] of rows.filter(([type]) => type === "job" || type === "exclusive")) {
      this.jobs.set(job, type === "job");
      states.set(job, state);
    }
    for (const [job, report] of boards.flatMap((board) => [...board.jobs])) this.jobs.set(job, report.length > 3);
    setChildren(at("jobs"), [...this.jobs].sort().map(([job, isSchedule]) => {
      const card = this.cards.get(job) ?? new JobCard(job, this);
      this.cards.set(job, card);
      card.draw(states.get(job), isSchedule, boards);
      return card.root;
    }));
  }

  /** @param {Rows} settings */
  drawSettings(settings) {
    setChildren(at("settings"), settings.map(([declared, value]) => {
      const key = JSON.stringify(Object.entries(declared).sort());
      const row = this.settings.get(key) ?? new SettingRow(declared, this);
      this.settings.set(key, row);
      row.draw(value);
      return row.root;
    }));
  }

  /**
   * A verdict from before the last change of the picture may be wrong by now.
   * @param {any[]|undefined} row @param {string} picture @param {Map<string, string>} labels
   */
  drawVerdict(row, picture, labels) {
    if (this.picture && picture !== this.picture) this.changedAt = Date.now();
    this.picture = picture;
    const [verdict, ageS] = row ?? [];
    this.hasVerdict = !!verdict && Date.now() - 1000 * ageS >= this.changedAt;
    this.isHealthy = !!verdict?.healthy;
    const isKept = this.hasVerdict || verdict && !this.isHealthy;
    setText(at("verdict"), isKept ? verdictText(verdict.text, labels) : "Checking whether all is well…");
    at("verdict").className = !this.hasVerdict ? "old" : this.isHealthy ? "good" : "bad";
  }

  /**
   * Sends a change, and says in `outcome` what became of it. Returns whether it was committed.
   * @param {HTMLElement} outcome @param {string} action @param {string} name @param {string} value
   * @param {string} done what a commit means
   */
  async change(outcome, action, name, value, done) {
    outcome.className = "outcome weak";
    setText(outcome, "Sending…");
    const rows = await this.source.request(action, name, value).catch(() => []);
    const [type, reason] = rows[0] ?? ["unknown"];
    /** @type {Record<string, string>} */
    const texts = {
      committed: done,
      refused: `Refused: ${refusalText(`${reason}`).replace(/\.$/, "")}`,
      unknown: UNKNOWN,
    };
    const sentAt = outcome.dataset.at = `${this.sentAt = Date.now()}`;
    this.polledAt = 0;
    outcome.className = `outcome ${type}`;
    setText(outcome, `${texts[type]}.`);
    setTimeout(() => {
      if (outcome.dataset.at === sentAt && outcome.matches(".committed")) setText(outcome, "");
    }, COMMITTED_MS);
    return type === "committed";
  }

  /** The runs of a schedule; null if they can't be read now. @param {string} name */
  async history(name) {
    if (this.ageS >= CURRENT_S) return null;
    const rows = await this.source.request("history", name, "").catch(() => null);
    return rows?.every((row) => row[0] === "run") ? rows.map((row) => row[1]) : null;
  }
}

/** By the most direct row that each board has. @param {Rows} rows @returns {Board[]} */
function boardsOf(rows) {
  const mapOf = (/** @type {any} */ fields) => new Map(Object.entries(fields ?? {}));
  const replying = [...rowsOf(rows, "board"), ...rowsOf(rows, "peer")]
    .map(([id, role, , outputs, jobs, , active]) =>
      ({ id, role, isSilent: false, outputs, jobs: mapOf(jobs), active: mapOf(active) }));
  const others = rowsOf(rows, "other").map(([id, role, isSilent]) =>
    ({ id, role, isSilent, outputs: [], jobs: new Map(), active: new Map() }));
  return [...replying, ...others].sort((one, other) => one.id - other.id)
    .filter((board, i, all) => board.id !== all[i - 1]?.id);
}
