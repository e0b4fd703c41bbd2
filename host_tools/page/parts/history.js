// The last runs of a schedule. Only a holder writes them, so the first is derived like the badge.

import { button, element, setChildren, setText } from "./dom.js";
import { reasonText } from "./phrases.js";
import { capitalized, duration, moment } from "./words.js";

const SHOWN_RUNS = 3; // as in page.css
const HISTORY_MS = 60000;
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
    this.start = { number: 0, ms: NaN }; // of the latest run that a board has reported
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
    const [last] = this.runs = runs;
    const isCurrent = last?.result === state.result && (last.number ?? state.runs) === state.runs;
    // Without a time of day, runs have no age while the lock is free between two turns.
    const isDated = last?.utc || (last?.min_age_s ?? last?.age_s) !== null;
    this.tries = isCurrent && isDated ? 0 : Math.max(0, this.tries - 1);
    this.readAt = Date.now();
  }

  /** @param {any} state the last known @param {import("./runs.js").RunWatch} watch */
  draw(state, { phase, board, startMs }) {
    const runs = this.runs.map((run) => ({ ...run }));
    const { runs: number = 0, result } = state ?? {};
    if (result && result !== "missed") {
      const newest = runs.find((run) => run.number);
      if (number > (newest?.number ?? 0)) runs.unshift({ number, result, board: state.board });
      else if (newest?.number === number && newest.result === "running") Object.assign(newest, { result, board: state.board });
    }
    const isOpen = runs[0]?.result === "running" || phase === "stopping";
    if (phase && isOpen) runs[0] = { ...runs[0], result: phase, board };
    else if (phase && phase !== "checking") runs.unshift({ result: phase, board });
    const isNew = runs[0]?.number && runs[0].number !== this.start.number;
    if (isNew && phase === "running" && startMs) this.start = { number: runs[0].number, ms: startMs };
    setChildren(this.list, runs.map((run, i) => {
      if (run.result === "running" && (i || !phase)) run.result = i ? "unknown" : "unseen";
      return this.item(run, run.number === this.start.number ? this.start.ms : i ? NaN : startMs);
    }));
    this.more.hidden = runs.length <= SHOWN_RUNS;
  }

  /** @param {any} run @param {number} reportedMs its start by its board, or NaN */
  item(run, reportedMs) {
    const ms = 1000 * run.utc || this.readAt - 1000 * (run.age_s ?? NaN) || reportedMs;
    const minS = (run.min_age_s ?? NaN) + (Date.now() - this.readAt) / 1000;
    const when = ms ? capitalized(moment(ms)) : minS >= 1 ? `At least ${duration(minS)} ago` : "Time unknown";
    const what = [
      run.count > 1 ? `${run.count} runs missed` : RESULTS[run.result] ?? run.result,
      typeof run.seconds === "number" && run.result !== "skipped" ? `after ${duration(run.seconds)}` : "",
      run.board ? `on board ${run.board}` : "",
    ].filter(Boolean).join(" ");
    return element("li", run.result, element("b", "", when), `: ${what}`, element("p", "weak", reasonText(run.reason ?? "")));
  }
}
