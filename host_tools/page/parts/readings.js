// The line of a declared reading.

import { element } from "./dom.js";
import { labelOf, unitOf } from "./phrases.js";

/** @param {any[]} row its declaration, and its value or null @param {boolean} isCurrent */
export function readingLine([{ name, unit }, value], isCurrent) {
  // A board's floats have seven digits, of which the last is noise.
  const shown = value === null ? element("span", "bad", "no current value")
    : element("b", "", `${Number.isInteger(value) ? value : +value.toPrecision(6)} ${unitOf(name, unit)}`);
  const note = element("p", "weak", isCurrent || value === null ? "" : "last known");
  return element("div", "row reading", element("div", "", labelOf(name, unit), note), shown);
}
