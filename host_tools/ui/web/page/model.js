// @ts-check
// A run: a list of records (virtual/trace_records.py and web/controller.py tell them), and the state that follows
// from them at any time.

/**
 * @typedef {any[]} Entry a letter, when (ms), and what it tells
 * @typedef {{first: number, terms: number[]}} Log its entries from the index `first` on
 * @typedef {{id: number, life: string, why: string, role: string, term?: number, vote?: number,
 *   link?: string, leader?: number, commit?: number, last?: number, snapshot?: number, timer?: number[]|null,
 *   timerAt: number, match?: Record<string, number>, voters?: number[], others?: number[],
 *   log: Log|null, silentSince?: number|null}} Node
 * @typedef {{at: number, until: number, from: number, to: number, kind: number, isLost: boolean, isWaiting: boolean,
 *   term: number, index: number, logTerm: number, commit: number, ctx: number, entries: number[],
 *   more: number}} Letter
 * @typedef {{key: string, value: string, index: number}} Value
 * @typedef {{title: string, app: string, on: boolean, inputs: Record<string, number>,
 *   outputs?: Record<string, any>, lines: string[]}} Board never changed, only replaced
 * @typedef {{slow: number, delay: number, loss: number, cuts: number[][], own: boolean,
 *   apps?: boolean, advice?: string, scenario?: boolean}} World
 * @typedef {{nodes: Map<number, Node>, world: World, letters: Letter[], values: Map<string, Value>,
 *   boards: Map<number, Board>, pending: [string, number][], leaderless: number|null, scene: string}} State
 * @typedef {{at: number, text: string, node: number, kind: string}} Happening
 */

import { happeningOf } from "view/words.js";

export const TONES = 8; // colours of terms (page.css): as many as the paper's Figure 7 needs
const LOG_SHOWN = 64; // entries of a log that are kept
const LEAST_SEEN_MS = 220; // a message is drawn for so long, however fast it was
const CHECKPOINT = 1500; // records from one copy of the state to the next

/** @returns {State} */
const blank = () => ({
  nodes: new Map(),
  world: { slow: 1, delay: 0, loss: 0, cuts: [], own: false },
  letters: [],
  values: new Map(),
  boards: new Map(),
  pending: [],
  leaderless: 0,
  scene: "",
});

/**
 * @param {any[]} packed by kinds, behind the letters of these in their order
 * @returns {Entry[]} in that order
 */
const ordered = ([kinds, ...records]) => {
  /** @type {Record<string, number>} */
  const next = {};
  records.forEach(([kind], place) => next[kind] ??= place);
  return [...kinds].map((kind) => records[next[kind]++]);
};

/** @param {State} state @returns {State} */
const copied = (state) => ({
  ...state,
  nodes: new Map([...state.nodes].map(([id, node]) => [id, {
    ...node,
    log: node.log && { first: node.log.first, terms: [...node.log.terms] },
  }])),
  letters: [...state.letters],
  values: new Map(state.values),
  boards: new Map(state.boards),
});

/** @param {State} state @returns {Node|undefined} who leads, as far as anybody knows */
export const leaderOf = (state) =>
  [...state.nodes.values()]
    .filter((node) => node.role === "leader" && isThere(node))
    .sort((a, b) => (b.term ?? 0) - (a.term ?? 0))[0];

/** @param {Node} node */
export const isThere = (node) => node.life === "up" || node.life === "elsewhere";

/** @param {Node} node @returns {string} its role, or why it has none */
export const roleOf = (node) => {
  if (isThere(node)) return node.role || (node.life === "up" ? "starts" : "unknown");
  return typeof node.silentSince === "number" ? "silent" : node.life;
};

/**
 * Why a node has no vote. Its leader's configuration counts, since its own may lag. Each side of a
 * partition can have another one.
 * @param {Node} node @param {State} state @returns {""|"non-voter"|"may not vote"|"no member"|"removed"}
 */
export const standingOf = (node, state) => {
  if (node.role === "out") return "removed";
  const leader = state.nodes.get(node.leader ?? 0);
  const judge = [leader?.role === "leader" ? leader : node, node, leaderOf(state)].find((one) => one?.voters?.length);
  if (judge?.others?.includes(node.id)) return "non-voter";
  if (judge && !judge.voters?.includes(node.id)) return "no member";
  return node.role === "learner" ? "may not vote" : "";
};

/** @param {State} state @returns {Node|undefined} the node that knows of the most commits, be it down */
export const furthestOf = (state) =>
  [...state.nodes.values()].filter((node) => node.voters?.length).sort((a, b) => (b.commit ?? 0) - (a.commit ?? 0))[0];

/** @param {ReturnType<typeof standingOf>} standing @returns {string} its class in page.css */
export const styleOf = (standing) =>
  standing === "removed" || standing === "no member" ? "outside" : standing && "non-voter";

/** @param {State} state @returns {Node[]} members and whoever runs, by id */
export const shownNodes = (state) => {
  const members = new Set();
  for (const node of state.nodes.values()) {
    for (const id of [...(node.voters ?? []), ...(node.others ?? [])]) members.add(id);
  }
  return [...state.nodes.values()]
    .filter((node) => !members.size || members.has(node.id) || node.life !== "down")
    .sort((a, b) => a.id - b.id);
};

/** @param {State} state @param {number} id @returns {Node} */
const nodeOf = (state, id) => {
  let node = state.nodes.get(id);
  if (!node) {
    node = { id, life: "up", why: "", role: "", timerAt: 0, log: null };
    state.nodes.set(id, node);
  }
  return node;
};

export class Run {
  /** @param {number} maxRecords with more, the oldest half goes */
  constructor(maxRecords = Infinity) {
    this._maxRecords = maxRecords;
    /** @type {Entry[]} */
    this.records = [];
    /** @type {Happening[]} */
    this.happenings = [];
    /** @type {Map<string, [string, number]>} what is in an entry, by index and term */
    this.texts = new Map();
    /** @type {Set<number>} the indexes of committed commands that had no effect */
    this.skipped = new Set();
    this.hasValues = false;
    /** @type {{at: number, leader: number, term: number}[]} who led from when on */
    this.reigns = [];
    this.head = blank(); // after all records
    /** @type {{place: number, state: State}[]} */
    this._copies = [];
    this.shown = blank();
    this._place = 0; // of the first record that isn't in `shown`
    this._at = 0;
  }

  get begin() {
    return this.records.length ? this.records[0][1] : 0;
  }

  /** Whether its first records were dropped. */
  get isCut() {
    return this.records[0]?.[0] === "b";
  }

  get end() {
    return this.records.length ? this.records[this.records.length - 1][1] : 0;
  }

  /** @param {any[]} told records, or what history.py has packed */
  take(told) {
    const records = typeof told[0] === "string" ? ordered(told) : told;
    for (const record of records) {
      if (this.records.length % CHECKPOINT === 0 || record[0] === "b") {
        this._copies.push({ place: this.records.length, state: copied(this.head) });
      }
      const happening = happeningOf(record);
      if (happening) this.happenings.push(happening);
      this._apply(this.head, record, true);
      this.records.push(record);
    }
    if (this.records.length > this._maxRecords) this._forget();
  }

  /** @param {number} time @returns {number} when the last message before that was under way */
  lastLetter(time) {
    let place = this.records.length - 1;
    while (place >= 0 && (this.records[place][0] !== "m" || this.records[place][1] > time)) place--;
    return place < 0 ? time : this.records[place][1] + LEAST_SEEN_MS / 2;
  }

  /** The oldest half goes. The rest starts with a record "b", so it can be kept by itself. */
  _forget() {
    const half = this._copies.findIndex(({ place }) =>
      2 * place >= this.records.length && this.records[place][0] === "b");
    if (half < 0) return;
    const place = this._copies[half].place;
    this._copies = this._copies.slice(half).map((c) => ({ ...c, place: c.place - place }));
    this.records = this.records.slice(place);
    this._place = Math.max(0, this._place - place);
    if (this._place === 0) this.shown = copied(this._copies[0].state);
    this.reigns = this.reigns.filter((_, i) =>
      (this.reigns[i + 1]?.at ?? Infinity) > this.begin);
    this.happenings = this.happenings.filter((happening) => happening.at >= this.begin);
    const oldest = Math.min(...[...this.head.nodes.values()].map((n) => n.log?.first ?? Infinity));
    for (const key of this.texts.keys()) {
      if (Number(key.split(".")[0]) < oldest) this.texts.delete(key);
    }
    for (const index of this.skipped) if (index < oldest) this.skipped.delete(index);
  }

  /** @param {number} time @returns {State} as it was then */
  at(time) {
    if (time < this._at) this._goBack(time);
    while (this._place < this.records.length && this.records[this._place][1] <= time) {
      this._apply(this.shown, this.records[this._place++], false);
    }
    this._at = time;
    this.shown.letters = this.shown.letters.filter((letter) => letter.until > time);
    return this.shown;
  }

  /** @param {number} time */
  _goBack(time) {
    let found = this._copies[0];
    for (const copy of this._copies) {
      if (copy.place < this.records.length && this.records[copy.place][1] <= time) found = copy;
    }
    this.shown = found ? copied(found.state) : blank();
    this._place = found?.place ?? 0;
  }

  /** @param {State} state @param {Entry} record @param {boolean} isNew */
  _apply(state, record, isNew) {
    const [what, at, ...rest] = record;
    if (what === "s") this._applyState(state, at, rest[0], rest[1]);
    else if (what === "l") applyLog(nodeOf(state, rest[0]), rest[1], rest[2], rest[3]);
    else if (what === "m") {
      if (isNew) state.letters = state.letters.filter((letter) => letter.until > at);
      state.letters.push(letterOf(at, rest));
    } else if (what === "e") this.texts.set(`${rest[0]}.${rest[1]}`, [rest[2], rest[3]]);
    else if (what === "x") this.skipped.add(rest[0]);
    else if (what === "q") state.pending = rest[0];
    else if (what === "n") {
      const node = nodeOf(state, rest[0]);
      [node.life, node.why, node.silentSince] = rest.slice(1);
      if (node.life === "down" || node.life === "silent") {
        Object.assign(node, { role: "", leader: 0, timer: null, match: {} });
        // A process delays its own messages, so they end with it.
        state.letters = state.letters.filter((letter) => letter.from !== node.id || state.world.scenario);
      }
    } else if (what === "w") state.world = rest[0];
    else if (what === "h") state.boards.set(rest[0], { ...state.boards.get(rest[0]), ...rest[1] });
    else if (what === "k") {
      const [key, value, index] = rest;
      this.hasValues = true;
      if (value === null) state.values.delete(key);
      else state.values.set(key, { key, value, index });
    } else if (what === "a" && rest[1]) state.scene = rest[0];
    if (what === "s" || what === "n") this._notePower(state, at, isNew);
  }

  /** @param {State} state @param {number} at @param {number} id @param {any} changed */
  _applyState(state, at, id, changed) {
    const node = nodeOf(state, id);
    Object.assign(node, changed);
    if ("timer" in changed) node.timerAt = at;
  }

  /** @param {State} state @param {number} at @param {boolean} isNew */
  _notePower(state, at, isNew) {
    const leader = leaderOf(state);
    if (leader) state.leaderless = null;
    else state.leaderless ??= at;
    const last = this.reigns[this.reigns.length - 1];
    const [id, term] = [leader?.id ?? 0, leader?.term ?? 0];
    if (isNew && (last?.leader !== id || last?.term !== term)) {
      this.reigns.push({ at, leader: id, term });
    }
  }
}

/** @param {Node} node @param {number} from @param {number[]} runs @param {boolean} begins */
function applyLog(node, from, runs, begins) {
  const log = begins || !node.log ? { first: from, terms: [] } : node.log;
  log.terms.length = Math.max(0, Math.min(log.terms.length, from - log.first));
  if (!log.terms.length) log.first = from;
  for (let i = 0; i < runs.length; i += 2) {
    for (let n = 0; n < runs[i + 1]; n++) log.terms.push(runs[i]);
  }
  const surplus = log.terms.length - LOG_SHOWN;
  if (surplus > 0) {
    log.terms.splice(0, surplus);
    log.first += surplus;
  }
  node.log = log;
}

/** @param {number} at @param {any[]} told @returns {Letter} */
function letterOf(at, told) {
  const [from, to, kind, ms, term, index, logTerm, commit, ctx, entries, more] = told;
  return {
    at, from, to, kind, term, index, logTerm, commit, ctx, entries, more,
    isLost: ms < 0,
    isWaiting: ms === null,
    until: ms === null ? Infinity : at + Math.max(Math.abs(ms), LEAST_SEEN_MS),
  };
}
