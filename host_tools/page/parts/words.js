// Times and durations, in the browser's time zone.

/** @type {[number, string][]} */
const UNITS = [[86400, "d"], [3600, "h"], [60, "min"], [1, "s"]];
const DAY_MS = 86400000;

/** Such as "2 h 5 min". @param {number} seconds */
export function duration(seconds) {
  const first = UNITS.findIndex(([size]) => seconds >= size);
  if (first < 0) return "0 s";
  const [[size, unit], next] = UNITS.slice(first);
  const rest = next ? Math.floor((seconds % size) / next[0]) : 0;
  return `${Math.floor(seconds / size)} ${unit}${rest ? ` ${rest} ${next[1]}` : ""}`;
}

/** Such as "today 06:00". @param {number} ms since 1970 */
export function moment(ms) {
  const date = new Date(ms);
  const days = Math.round((new Date(ms).setHours(12, 0, 0, 0) - new Date().setHours(12)) / DAY_MS);
  const day = ["yesterday", "today", "tomorrow"][days + 1]
    ?? date.toLocaleDateString([], { weekday: "short", day: "numeric", month: "short" });
  return `${day} ${date.toLocaleTimeString([], { timeStyle: "short" })}`;
}

/** @param {string} text */
export const capitalized = (text) => text.charAt(0).toUpperCase() + text.slice(1);
