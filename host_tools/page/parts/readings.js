// The line of a declared reading.

import { element } from "./dom.js";
import { labelOf, unitOf } from "./phrases.js";

/**
 * The readings after a reply. Without a leader every value expires, which says nothing of its sensor.
 * @param {any[][]} known @param {any[][]} rows @param {boolean} isCurrent whether the reply is
 */
export function updatedReadings(known, rows, isCurrent) {
  if (isCurrent) return rows;
  const lastOf = (/** @type {string} */ name) => known.find(([one]) => one.name === name)?.[1];
  return rows.length ? rows.map(([declared, value]) => [declared, value ?? lastOf(declared.name)]) : known;
}

/** @param {any[]} row its declaration and its value: null if it has none, undefined if unknown @param {boolean} isCurrent */
export function readingLine([{ name, unit }, value], isCurrent) {
  // A board's floats have seven digits, of which the last is noise.
  const shown = value === undefined ? element("span", "weak", "unknown")
    : value === null ? element("span", "bad", "no current value")
    : element("b", "", `${Number.isInteger(value) ? value : +value.toPrecision(6)} ${unitOf(name, unit)}`);
  const note = element("p", "weak", isCurrent || value === undefined ? "" : "last known");
  return element("div", "row reading", element("div", "", labelOf(name, unit), note), shown);
}
