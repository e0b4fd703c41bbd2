// Times and durations, in the browser's time zone.

/** @type {[number, string][]} */
const UNITS = [[86400, "day"], [3600, "h"], [60, "min"], [1, "s"]];
/** @type {[RegExp, number][]} */
const SECONDS_IN = [[/^ms$/, 0.001], [/^(s|sec|seconds)$/, 1], [/^min(utes)?$/, 60], [/^h(ours)?$/, 3600]];
const DAY_MS = 86400000;

export let otherZone = ""; // the cluster's, if its time of day isn't the browser's

/** @param {string} timeZone the cluster's */
export function setZone(timeZone) {
  const now = new Date();
  otherZone = timeZone;
  try {
    if (now.toLocaleString("en", { timeZone }) === now.toLocaleString("en")) otherZone = "";
  } catch {
    // An old browser may not know that zone.
  }
}

/** Such as "2 h 5 min". @param {number} seconds */
export function duration(seconds) {
  const first = UNITS.findIndex(([size]) => seconds >= size);
  if (first < 0) return "0 s";
  const [[size, unit], next] = UNITS.slice(first);
  const rest = next ? Math.floor((seconds % size) / next[0]) : 0;
  return `${Math.floor(seconds / size)} ${unit}${seconds >= 2 * 86400 ? "s" : ""}${rest ? ` ${rest} ${next[1]}` : ""}`;
}

/** Such as "1 day" for 86400 s; empty if that adds nothing. @param {number} count @param {string} unit */
export function inLargerUnits(count, unit) {
  const size = SECONDS_IN.find(([names]) => names.test(unit))?.[1] ?? NaN;
  const seconds = count * size, first = UNITS.findIndex(([larger]) => larger > size && seconds >= larger);
  if (first < 0 || !Number.isFinite(seconds)) return "";
  return `${seconds % (UNITS[first + 1]?.[0] ?? 1) ? "about " : ""}${duration(seconds)}`;
}

/** Such as "today 06:00", or "today 06:00 CET" if the cluster has another zone. @param {number} ms since 1970 */
export function moment(ms) {
  const date = new Date(ms);
  const days = Math.round((new Date(ms).setHours(12, 0, 0, 0) - new Date().setHours(12)) / DAY_MS);
  const day = ["yesterday", "today", "tomorrow"][days + 1]
    ?? date.toLocaleDateString([], { weekday: "short", day: "numeric", month: "short" });
  const timeZoneName = otherZone ? "short" : undefined;
  return `${day} ${date.toLocaleTimeString([], { hour: "numeric", minute: "2-digit", timeZoneName })}`;
}

/**
 * A moment that is computed from a countdown or an age differs a little with each reply. So the first
 * estimate stands until one contradicts it. NaN is no estimate.
 * @param {number} keptMs @param {number} ms the latest @param {number} earlyS @param {number} lateS by which that may be off
 */
export const steadied = (keptMs, ms, earlyS, lateS = earlyS) =>
  ms >= keptMs - 1000 * earlyS && ms <= keptMs + 1000 * lateS ? keptMs : ms;

/** @param {string} text */
export const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);

export const NO_ANSWER = "doesn't answer"; // as boards and `raftctl view` say it
export const ASKING = "still asking…"; // in place of the role of a board that has yet to reply
