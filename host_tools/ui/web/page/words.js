// @ts-check
// What happens, in words.

/** @typedef {import("view/model.js").Letter} Letter */
/** @typedef {import("view/model.js").Happening} Happening */

// Kinds of messages (raft/wire/messages.py): how they are drawn, and what they are
/** @type {Record<number, [string, string]>} */
export const KINDS = {
  1: ["ask pre", "asks whether it would get the vote"],
  2: ["answer pre", "answers whether it would vote"],
  3: ["ask", "asks for the vote"],
  4: ["answer", "answers with its vote"],
  5: ["append", "brings entries"],
  6: ["beat", "tells what is committed"],
  7: ["ack", "has everything up to an entry"],
  8: ["refusal", "lacks what comes before"],
  9: ["forward", "hands over entries that would be lost"],
  10: ["snapshot", "brings a piece of the snapshot"],
  11: ["ack", "has a piece of the snapshot"],
  12: ["beat", "trusts its flash again"],
  13: ["ack", "has entries, but lost some before"],
  14: ["refusal", "lacks what comes before, and lost entries"],
  15: ["handover", "hands over leadership"],
  16: ["read", "asks up to where a read must wait"],
  17: ["read", "tells up to where a read must wait"],
  18: ["refusal", "tells it that it is no member"],
};

/** @param {Letter} letter @returns {string} */
export function kindOf(letter) {
  const kind = KINDS[letter.kind]?.[0] ?? "beat";
  if (kind === "append" && !letter.entries.length) return "beat";
  return kind.startsWith("answer") ? `${kind} ${letter.index ? "yes" : "no"}` : kind;
}

/** @param {Letter} letter @returns {string} */
export function sentenceOf(letter) {
  const { from, to, kind, index, term, entries } = letter;
  const asked = `Node ${from} `;
  if (kind === 1) return `${asked}asks node ${to}: would you vote for me in term ${term}?`;
  if (kind === 2) return `${asked}answers node ${to}: ${index ? "I would" : "I wouldn't"}.`;
  if (kind === 3) return `${asked}asks node ${to} for its vote in term ${term}.`;
  if (kind === 4) return `${asked}${index ? "votes" : "doesn't vote"} for node ${to}.`;
  if (kind === 5 && !entries.length) return `${asked}tells node ${to} that it still leads.`;
  if (kind === 5) {
    const last = index + entries.length;
    const which = entries.length > 1 ? `entries ${index + 1} to ${last}` : `entry ${last}`;
    return `${asked}sends ${which} to node ${to}.`;
  }
  if (kind === 7) return `${asked}has everything up to entry ${index}, it tells node ${to}.`;
  return `${asked}${KINDS[kind]?.[1] ?? "says something"} (to node ${to}).`;
}

/** @param {Letter} letter @returns {[string, string][]} its fields */
export function fieldsOf(letter) {
  /** @type {[string, string][]} */
  const fields = [["term", `${letter.term}`]];
  if ([5, 6].includes(letter.kind)) {
    fields.push(["entry before", `${letter.index} of term ${letter.logTerm}`]);
  } else if ([1, 3].includes(letter.kind)) {
    fields.push(["its last entry", `${letter.index} of term ${letter.logTerm}`]);
  }
  fields.push(["committed up to", `${letter.commit}`]);
  if (letter.more) fields.push(["others of its kind just before", `${letter.more}`]);
  return fields;
}

/** @param {any[]} record @returns {Happening|null} its line, which feed.py has worded */
export function happeningOf([what, at, ...rest]) {
  if (what === "a") return { at, node: 0, text: rest[0], kind: rest[1] ? "scene" : "deed" };
  return what === "p" ? { at, node: rest[0], text: rest[1], kind: rest[2] } : null;
}

/** @param {number} ms */
export function durationOf(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  return s < 120 ? `${s} s` : `${Math.floor(s / 60)} min`;
}

// What the nodes log for themselves (virtual/trace_records.py)
const HOUSEKEEPING = /^(the table of|the capacity of|the time,|a client |a check of|expire |(un)?lock )/;

/** @param {string} text what is in an entry */
export const isHousekeeping = (text) => HOUSEKEEPING.test(text);
