// The card of a job: its state, its next run, its buttons and its history.

import { button, element, setText } from "./dom.js";
import { labelOf, reasonText } from "./phrases.js";
import { ASKING, capitalized, duration, moment } from "./words.js";

/** @typedef {import("./app.js").Board} Board */

const SHOWN_RUNS = 3; // as in page.css
const HISTORY_MS = 60000;
const HISTORY_TRIES = 4; // the history is written a moment after the state, if at all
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
/** @type {Record<string, string>} */
const RESULTS = { cut: "cut short", unknown: "its end wasn't recorded" };

export class JobCard {
  /** @param {string} name @param {import("./app.js").Actions} actions */
  constructor(name, actions) {
    const outcome = element("p", "outcome");
    const change = (/** @type {string} */ action, /** @type {string} */ done, value = "") =>
      actions.change(outcome, action, name, value, done);
    this.name = name;
    this.actions = actions;
    this.badge = element("span", "pill");
    this.next = element("p", "next");
    this.problem = element("p", "bad");
    this.run = button("Run now", () => change("run", "A run is requested"), "main");
    this.stop = button("Stop", () => change("stop", this.isRunning ? "The run is stopped" : "It doesn't run now"), "main");
    this.unpause = button("End the pause", () => change("unpause", "The pause is over"));
    const length = element("select", "", ...PAUSES.map(([text, value]) => new Option(text, value)));
    length.setAttribute("aria-label", `How long to pause ${labelOf(name)}`);
    const pause = button("Pause", () => change("pause", "It is paused", length.value.replace("end", "")));
    this.buttons = element("div", "row buttons", this.run, this.stop, this.unpause,
      element("div", "row", pause, length));
    this.activity = element("p", "activity");
    this.timeline = element("ol", "");
    this.more = button("Earlier runs", () => {
      setText(this.more, this.timeline.classList.toggle("all") ? "Fewer runs" : "Earlier runs");
    }, "link");
    this.more.hidden = true;
    outcome.setAttribute("role", "status");
    this.root = element("article", "card job", element("div", "row", element("h3", "", labelOf(name)), this.badge),
      this.activity, this.next, this.problem, this.buttons, outcome, this.timeline, this.more);
    this.isRunning = false;
    this.seen = "";
    this.tries = 0;
    this.readAt = 0;
  }

  /**
   * Stop and Pause are always enabled, because a run may have started since the last reply.
   * @param {any} state null if the latest reply has none @param {boolean} isSchedule @param {Board[]} boards
   */
  draw(state, isSchedule, boards) {
    const having = boards.filter((board) => board.jobs.has(this.name));
    const reports = having.map((board) => board.jobs.get(this.name) ?? []);
    const holder = having[reports.findIndex((report) => report[0] === "running")];
    const report = holder?.jobs.get(this.name);
    const [isOn, leftS] = holder?.active.get(this.name) ?? [];
    const isPaused = !!state && state.paused_s !== 0;
    const isStopped = typeof state?.overrun_pin === "number";
    const isRunning = this.isRunning = isSchedule ? state?.result === "running" : !!holder;
    const reason = (report ? [report] : reports).find((one) => one[2])?.[2];
    const running = `running on board ${isSchedule ? state?.board : holder?.id}`;
    setText(this.badge, isRunning ? running : isStopped ? "stopped" : isPaused ? "paused" : state && isSchedule ? "idle" : "unknown");
    this.badge.classList.toggle("on", isRunning);
    setText(this.unpause, isStopped ? "End the stop" : "End the pause");
    setText(this.problem, isStopped ? `Pin ${state.overrun_pin} was on for longer than its safety limit, twice in a row.`
      : [PROBLEMS[state?.problem], reason && capitalized(reasonText(reason))].filter(Boolean).join(" "));
    const output = typeof isOn === "boolean" ? `Its output is ${isOn ? "on" : "off"}.` : "";
    const left = isRunning && leftS ? `${duration(leftS)} left, unless more steps follow.` : "";
    setText(this.activity, isSchedule ? left : output);
    this.run.hidden = this.stop.hidden = !isSchedule;
    this.run.disabled = isRunning || isPaused;
    this.stop.classList.toggle("main", isRunning);
    this.unpause.hidden = !isPaused;
    if (state && (isSchedule || isPaused)) setText(this.next, nextRun(state, report?.[3]));
    else if (isSchedule) setText(this.next, "Its state isn't known now.");
    else if (holder) setText(this.next, "");
    else if (boards.some((board) => board.role === ASKING)) setText(this.next, "Still asking the boards…");
    else setText(this.next, "No board that this page can read is running it.");
    if (state && isSchedule) this.followHistory(state);
  }

  /** @param {any} state */
  async followHistory(state) {
    const seen = [state.runs, state.result, state.missed, state.board].join();
    if (seen !== this.seen) this.tries = HISTORY_TRIES;
    this.seen = seen;
    if (this.isReading || !this.tries && Date.now() - this.readAt < HISTORY_MS) return;
    this.isReading = true;
    const runs = await this.actions.history(this.name);
    this.isReading = false;
    if (!runs) return;
    const [last] = runs;
    const isCurrent = last?.result === state.result && (last.number ?? state.runs) === state.runs;
    // Without a time of day, runs have no age while the lock is free between two turns.
    const isDated = last?.utc || (last?.min_age_s ?? last?.age_s) !== null;
    this.tries = isCurrent && isDated ? 0 : Math.max(0, this.tries - 1);
    this.readAt = Date.now();
    this.timeline.replaceChildren(...runs.map(runItem));
    this.more.hidden = runs.length <= SHOWN_RUNS;
  }
}

/** @param {any} state @param {number|null|undefined} dueS by the board that holds the job */
function nextRun(state, dueS) {
  if (typeof state.overrun_pin === "number") return "Stopped until you end that. First check what should switch it off.";
  if (state.paused_s === null) return "Paused until you end that.";
  if (state.paused_s) return `Paused until ${moment(Date.now() + 1000 * state.paused_s)}.`;
  const ms = state.next_utc ? 1000 * state.next_utc : Date.now() + 1000 * (dueS ?? NaN);
  if (Number.isNaN(ms) || state.problem === "setting") return "The next run's time isn't known.";
  const left = (ms - Date.now()) / 1000;
  return left < 1 ? "The next run is due." : `Next run ${moment(ms)}, in ${duration(left)}.`;
}

/** @param {any} run */
function runItem(run) {
  const ms = run.utc ? 1000 * run.utc : Date.now() - 1000 * (run.age_s ?? NaN);
  const bound = run.min_age_s > 0 ? `At least ${duration(run.min_age_s)} ago` : "";
  const when = Number.isNaN(ms) ? bound || "Time unknown" : capitalized(moment(ms));
  const what = [
    run.count > 1 ? `${run.count} runs missed` : RESULTS[run.result] ?? run.result,
    run.seconds === null ? "" : `after ${duration(run.seconds)}`,
    run.board ? `on board ${run.board}` : "",
  ].filter(Boolean).join(" ");
  return element("li", run.result, element("b", "", when), `: ${what}`, element("p", "weak", reasonText(run.reason)));
}
