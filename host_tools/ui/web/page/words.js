// @ts-check
// What happens, in words.

/** @typedef {import("view/model.js").State} State */
/** @typedef {import("view/model.js").Letter} Letter */
/** @typedef {import("view/model.js").Happening} Happening */

// Kinds of messages (raft/wire/messages.py): how they are drawn, and what they are
/** @type {Record<number, [string, string]>} */
export const KINDS = {
  1: ["ask", "asks whether it would get the vote"],
  2: ["answer", "answers whether it would vote"],
  3: ["ask", "asks for the vote"],
  4: ["answer", "answers with its vote"],
  5: ["append", "brings entries"],
  6: ["beat", "tells what is committed"],
  7: ["ack", "has everything up to an entry"],
  8: ["refusal", "lacks what comes before"],
  9: ["append", "hands over entries that would be lost"],
  10: ["snapshot", "brings a piece of the snapshot"],
  11: ["ack", "has a piece of the snapshot"],
  12: ["beat", "trusts its flash again"],
  13: ["ack", "has entries, but lost some before"],
  14: ["refusal", "lacks what comes before, and lost entries"],
  15: ["ask", "hands over leadership"],
  16: ["beat", "asks up to where a read must wait"],
  17: ["ack", "tells up to where a read must wait"],
  18: ["refusal", "tells it that it is no member"],
};

/** @type {[string, string][]} */
export const LEGEND = [
  ["ask", "request for a vote"], ["answer yes", "vote"], ["answer no", "no vote"],
  ["append", "new entries"], ["beat", "heartbeat"], ["ack", "acknowledgement"],
  ["refusal", "refusal"], ["snapshot", "snapshot"],
];

/** @param {Letter} letter @returns {string} */
export function kindOf(letter) {
  const kind = KINDS[letter.kind]?.[0] ?? "beat";
  if (kind === "append" && !letter.entries.length) return "beat";
  return kind === "answer" ? `answer ${letter.index ? "yes" : "no"}` : kind;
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

/** @param {number[]} ids */
export const list = (ids) =>
  ids.length > 1 ? `${ids.slice(0, -1).join(", ")} and ${ids[ids.length - 1]}` : `${ids[0] ?? ""}`;

/**
 * @param {State} state as it was before the record
 * @param {any[]} record
 * @param {Map<string, [string, number]>} texts
 * @returns {Happening[]}
 */
export function happenings(state, record, texts) {
  const [what, at, ...rest] = record;
  const say = (/** @type {string} */ kind, /** @type {number} */ node, /** @type {string} */ text) =>
    [{ at, node, kind, text }];
  if (what === "a") return say(rest[1] ? "scene" : "deed", 0, rest[0]);
  if (what === "p") return say("print", rest[0], `Node ${rest[0]}: ${rest[1]}`);
  if (what === "l") return ofLog(state, rest, say);
  return what === "s" ? ofState(state, rest[0], rest[1], texts, say) : [];
}

/** @param {State} state @param {any[]} told @param {any} say @returns {Happening[]} */
function ofLog(state, [id, from, runs, begins], say) {
  const log = state.nodes.get(id)?.log;
  const last = log ? log.first + log.terms.length - 1 : 0;
  if (begins) {
    return log && !runs.length && from > last + 1
      ? say("snapshot", id, `Node ${id} was so far behind that it got a snapshot, up to entry ${from - 1}.`)
      : [];
  }
  if (!log || from > last) return [];
  const which = last > from ? `entries ${from} to ${last}` : `entry ${from}`;
  return say("drop", id, `Node ${id} drops ${which}: the leader has something else there.`);
}

/**
 * @param {State} state @param {number} id @param {any} changed
 * @param {Map<string, [string, number]>} texts @param {any} say
 * @returns {Happening[]}
 */
function ofState(state, id, changed, texts, say) {
  const before = state.nodes.get(id);
  const term = changed.term ?? before?.term;
  /** @type {Happening[]} */
  const found = [];
  if (changed.role && changed.role !== before?.role) {
    found.push(...ofRole(state, id, changed, term, before?.role ?? "", say));
  }
  if (changed.vote && changed.vote !== id && before?.vote !== changed.vote) {
    found.push(...say("vote", id, `Node ${id} votes for node ${changed.vote} in term ${term}.`));
  }
  if (changed.commit > (before?.commit ?? 0) && before?.role === "leader" && state.world.slow >= 5) {
    const [text] = texts.get(`${changed.commit}.${term}`) ?? [""];
    if (text && text !== "no-op" && !isHousekeeping(text)) {
      found.push(...say("commit", id, `A majority has entry ${changed.commit} (${text}): it is committed.`));
    }
  }
  const voters = changed.voters;
  if (voters && before?.voters && `${voters}` !== `${before.voters}` && before.role === "leader") {
    found.push(...say("members", id, `Nodes ${list(voters)} have a vote now.`));
  }
  return found;
}

/**
 * @param {State} state @param {number} id @param {any} changed @param {number} term
 * @param {string} before @param {any} say
 * @returns {Happening[]}
 */
function ofRole(state, id, changed, term, before, say) {
  const role = changed.role;
  if (role === "precandidate") {
    const since = changed.silence ? `heard no leader for ${changed.silence} ms and ` : "";
    return say("stand", id, `Node ${id} ${since}asks who would vote for it.`);
  }
  if (role === "candidate") {
    return say("stand", id, `Node ${id} stands for election in term ${term} and asks for votes.`);
  }
  if (role === "leader") {
    const votes = [...state.nodes.values()]
      .filter((node) => node.id === id || (node.vote === id && node.term === term))
      .map((node) => node.id).sort((a, b) => a - b);
    const by = votes.length > 1 ? `, with the votes of ${list(votes)}` : "";
    return say("lead", id, `Node ${id} leads in term ${term}${by}.`);
  }
  if (role === "out") return say("members", id, `Node ${id} is no member any more.`);
  if (before === "leader") return say("lose", id, `Node ${id} leads no more.`);
  if (before === "candidate") return say("lose", id, `Node ${id} was not elected.`);
  return [];
}

// What the nodes log for themselves (virtual/trace_records.py)
const HOUSEKEEPING = /^(the table of|the capacity of|the time,|a client |a check of|expire |(un)?lock )/;

/** @param {string} text what is in an entry */
export const isHousekeeping = (text) => HOUSEKEEPING.test(text);
