// The last runs of a schedule. Only a holder writes them, so the first is derived like the badge.

import { button, element, setChildren, setText } from "./dom.js";
import { reasonText } from "./phrases.js";
import { capitalized, duration, moment, steadied } from "./words.js";

const SHOWN_RUNS = 3; // as in page.css
const HISTORY_MS = 60000;
const AGE_ERROR_S = 12; // Ages are counted by a lock's renewals, at most 10 s apart.
const HISTORY_TRIES = 4; // the history is written a moment after the state, if at all
/** @type {Record<string, string>} By result, or by the phase of a run that has none yet */
const RESULTS = {
  cut: "cut short",
  unknown: "its end wasn't recorded",
  checking: "started",
  unseen: "started",
};

export class RunHistory {
  /** @param {string} name @param {import("./app.js").Actions} actions */
  constructor(name, actions) {
    this.name = name;
    this.actions = actions;
    this.list = element("ol", "");
    this.more = button("Earlier runs", () => {
      setText(this.more, this.list.classList.toggle("all") ? "Fewer runs" : "Earlier runs");
    }, "link");
    this.more.hidden = true;
    /** @type {any[]} */
    this.runs = [];
    this.seen = "";
    this.tries = this.readAt = this.stateAt = 0;
    this.isReading = false;
  }

  /** Reads it again if that current state has changed. @param {import("./app.js").Job} job @param {number} holder */
  async follow({ state, at }, holder) {
    const seen = [state.runs, state.result, state.missed, state.board, holder].join();
    if (seen !== this.seen) this.tries = HISTORY_TRIES;
    this.seen = seen;
    if (this.isReading || at === this.stateAt || !this.tries && Date.now() - this.readAt < HISTORY_MS) return;
    this.stateAt = at;
    this.isReading = true;
    const runs = await this.actions.history(this.name);
    this.isReading = false;
    if (!runs) return;
    const [last] = this.runs = runs.map((run, i) => this.dated(run, run.number ?? -(runs[i + 1]?.number ?? 0)));
    const isCurrent = last?.result === state.result && (last.number ?? state.runs) === state.runs;
    // Without a time of day, runs have no age while the lock is free between two turns.
    const isDated = last?.utc || (last?.min_age_s ?? last?.age_s) !== null;
    this.tries = isCurrent && isDated ? 0 : Math.max(0, this.tries - 1);
    this.readAt = Date.now();
  }

  /**
   * With `startMs`, or else `latestMs`, before which it has started. The cluster's time loses seconds
   * at each election, and an outage takes the ages away, so an earlier estimate is the better one.
   * @param {any} run @param {number} id the same in each reply
   */
  dated(run, id) {
    const known = this.runs.find((one) => one.id === id), now = Date.now();
    const latestMs = now - 1000 * (run.min_age_s ?? NaN), countedMs = now - 1000 * (run.age_s ?? NaN);
    const startMs = 1000 * run.utc || steadied(known?.startMs, countedMs, AGE_ERROR_S, Infinity) || known?.startMs;
    return { ...run, id, startMs, latestMs: steadied(known?.latestMs, latestMs, AGE_ERROR_S, Infinity) };
  }

  /** @param {any} state the last known @param {import("./runs.js").RunWatch} watch */
  draw(state, { phase, board, isNew }) {
    const runs = this.runs.map((run) => ({ ...run }));
    const { runs: number = 0, result } = state ?? {};
    if (result && result !== "missed") {
      const newest = runs.find((run) => run.number);
      if (number > (newest?.number ?? 0)) runs.unshift({ number, result, board: state.board });
      else if (newest?.number === number && newest.result === "running") Object.assign(newest, { result, board: state.board });
    }
    const isOpen = runs[0]?.result === "running" || !isNew && runs[0]?.board;
    if (phase && isOpen) runs[0] = { ...runs[0], result: phase, board, seconds: null, reason: "" };
    else if (phase && phase !== "checking") runs.unshift({ result: phase, board });
    setChildren(this.list, runs.map((run, i) => {
      if (run.result === "running" && (i || !phase)) run.result = i ? "unknown" : "unseen";
      return this.item(run);
    }));
    this.more.hidden = runs.length <= SHOWN_RUNS;
  }

  /** A board's report can't date a run, since the board may have resumed it. @param {any} run */
  item(run) {
    const minS = (Date.now() - run.latestMs) / 1000, undated = run.result === "running" ? "Now" : "Time unknown";
    const when = run.startMs ? capitalized(moment(run.startMs)) : minS >= 1 ? `At least ${duration(minS)} ago` : undated;
    const what = [
      run.count > 1 ? `${run.count} runs missed` : RESULTS[run.result] ?? run.result,
      typeof run.seconds === "number" && run.result !== "skipped" ? `after ${duration(run.seconds)}` : "",
      run.board ? `on board ${run.board}` : "",
    ].filter(Boolean).join(" ");
    const line = element("li", run.result, element("b", "", when), `: ${what}`, element("p", "weak", reasonText(run.reason ?? "")));
    line.dataset.run = run.number ?? "";
    return line;
  }
}
