// The page as boards serve it: it signs in, reads one board, and goes on with another if that fails.

import { App, isCurrentState, Refusal, rowsOf } from "./app.js";
import { at, button, setText } from "./dom.js";
import { proofKey, signed } from "./proof.js";
import { forgetReports, noteReports } from "./reports.js";
import { ASKING, NO_ANSWER } from "./words.js";

/**
 * @typedef {import("./reports.js").Rows} Rows
 * @typedef {object} Peer
 * @property {number} id
 * @property {string} url empty if it serves no page, or its address isn't known
 * @property {any[]|null} [row] its latest; null if it didn't reply
 * @property {string} [refusal] the reason, if it has refused the latest request
 * @property {number} askedAt when its row was last requested
 * @property {number} [heardAt] when the latest request began that it has answered
 * @property {number} dueAt before which it isn't requested again
 */

const HEAD_MS = 4000; // a board sends the head of a reply before it waits for the cluster
const REPLY_MS = 20000;
const PEER_MS = 2000; // after a failure
const LATE_MS = 750; // after which the serving board's row no longer waits for its state
const REFUSED_MS = 60000; // each wrong password counts as a guess
const BUSY = 503, BUSY_TRIES = 4, BUSY_MS = 400;
const WRONG = 401, NOT_FOUND = 404, EXPIRED = 409, BLOCKED = 429;
const STORED = "key", STORED_BY_0_4 = "password";

/** @type {Map<number, Peer>} */
const peers = new Map();
/** @type {Peer} */
let serving = { id: 0, url: location.origin, askedAt: 0, dueAt: 0 };
/** @type {Peer|null} */
let lost = null;
let password = ""; // only until the first challenge has brought the salt for the key
let signingKey = "";

/** @param {string} url @param {string} body @returns {Promise<Rows>} */
async function fetchRows(url, body) {
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), HEAD_MS);
  setTimeout(() => abort.abort(), REPLY_MS);
  const reply = await fetch(url, { method: "POST", body, signal: abort.signal, redirect: "error" });
  clearTimeout(timer);
  const text = await reply.text();
  if (reply.ok) return text.split("\n").filter(Boolean).map((line) => JSON.parse(line));
  // A proxy's own error doesn't say whether the board has got the request.
  if (reply.status >= 500 && reply.status !== BUSY) throw new Error(text);
  // The page never falls back to the password: a stranger could claim to be an old board.
  const isOld = reply.status === NOT_FOUND;
  throw new Refusal(reply.status, isOld ? "The board has another version: reload the page from it." : text);
}

/** @param {Peer} peer @param {string} action @returns {Promise<Rows>} */
async function post(peer, action, name = "", value = "") {
  for (let tries = 1; ; tries++) {
    try {
      const url = peer.url;
      const [[, challenge, salt]] = await fetchRows(`${url}/challenge`, "");
      // A line break in a challenge would let its sender choose the request that is signed.
      if (!new RegExp(`^${+peer.id || "\\d+"}-[0-9a-f]{16}$`).test(challenge)) {
        if (url === peer.url) noteMove(peer, peers.get(parseInt(challenge)));
        throw new Error("another device has its address now");
      }
      if (password) setKey(proofKey(password, salt));
      if (!signingKey) throw new Error("the owner has signed out");
      return await fetchRows(`${url}/signed`, signed(signingKey, challenge, [action, name, value].join("\n")));
    } catch (error) {
      if (!(error instanceof Refusal && [BUSY, EXPIRED].includes(error.status)) || tries === BUSY_TRIES) throw error;
    }
    await new Promise((resume) => setTimeout(resume, BUSY_MS * (1 + Math.random())));
  }
}

/**
 * Another board replies at this peer's address. If that board is missing too, they exchange their
 * addresses: none is forgotten, so the page finds all boards however a router has shuffled them.
 * @param {Peer} peer @param {Peer|undefined} replying
 */
function noteMove(peer, replying) {
  if (replying && !replying.row) [replying.url, peer.url] = [peer.url, replying.url || peer.url];
}

/** @param {Peer} peer @param {any[]} row @param {number} began its request @param {number} at its time */
function noteRow(peer, row, began, at = began) {
  peer.heardAt = Math.max(peer.heardAt ?? 0, began);
  noteReports([peer.row = row], at);
}

/**
 * A board that has answered a later request isn't silent: this one may have waited for a leader.
 * @param {Peer} peer @param {unknown} error @param {number} began the request
 */
function noteFailure(peer, error, began) {
  if (!(error instanceof Refusal) && (peer.heardAt ?? 0) > began) return;
  peer.row = null;
  peer.refusal = error instanceof Refusal ? error.message : "";
  peer.dueAt = Date.now() + (error instanceof Refusal && error.status === WRONG ? REFUSED_MS : PEER_MS);
  if (peer.id) noteReports([["other", peer.id, peer.refusal || NO_ANSWER, true]], Date.now());
}

/** The state by the serving board; by another if that one is silent or cut off. @param {number} verdictS */
async function read(verdictS) {
  const others = [...peers.values()].filter((peer) => peer.url && peer !== serving);
  /** @type {[Peer, Rows]|undefined} */
  let best;
  /** @type {Refusal|undefined} */
  let refusal;
  for (const peer of [serving, ...others.sort((one, other) => +!one.row - +!other.row)]) {
    if (best ? !peer.row?.[3] : peer !== serving && !peer.row && peer.dueAt > Date.now() + PEER_MS) continue;
    const began = Date.now();
    try {
      const rows = await post(peer, "state", "", `${verdictS}`);
      const isCurrent = isCurrentState(rows), row = rows.find(([type]) => type === "board");
      if (!row) throw new Error("the reply is incomplete");
      noteRow(peer, row, began);
      peer.askedAt = Math.max(peer.askedAt, began);
      if (isCurrent || !best) best = [peer, rows];
      if (isCurrent) break;
    } catch (error) {
      if (peer === serving && error instanceof Refusal) refusal = error;
      noteFailure(peer, error, began);
    }
  }
  if (!best) setText(at("notice"), "");
  if (best) return follow(...best);
  if (refusal && [WRONG, BLOCKED].includes(refusal.status)) signOut(refusal.message);
  throw refusal ?? new Error("no board answers");
}

/** Makes that board the serving one. Returns its rows. @param {Peer} peer @param {Rows} rows */
function follow(peer, rows) {
  const [[id, , leader, , , hosts]] = rowsOf(rows, "board");
  if (peer !== serving) lost = serving;
  else if (lost?.row?.[3]) lost = null;
  peers.set(peer.id = id, serving = peer);
  /** @type {Rows} */
  const boards = rowsOf(rows, "cluster")[0][2];
  for (const [other, host, port] of boards) {
    /** @type {Peer} */
    const known = peers.get(other) ?? { id: other, url: "", askedAt: 0, dueAt: 0 };
    const address = host || hosts[other];
    if (!known.row && address && port) known.url = `http://${address}:${port}`;
    peers.set(other, known);
  }
  const why = lost?.row ? "is cut off from the others" : lost?.refusal ? "refuses this page" : "has stopped answering";
  setText(at("notice"), lost ? `Board ${lost.id} ${why}. This page goes on with board ${id}.` : "");
  setText(at("source"), `From board ${id}, at ${new URL(peer.url).host}.`);
  for (const { id: other, url, row } of peers.values()) {
    const role = url ? ASKING : `${other === leader ? "leader; " : ""}no page in reach`;
    if (row === undefined) noteReports([["other", other, role, false]], 0);
  }
  const unchecked = boards.filter(([other, , , type]) => type === "client" && other !== id).map(([other]) => other);
  for (const [verdict] of unchecked.length ? rowsOf(rows, "verdict") : []) {
    verdict.text += ` Client boards not checked: ${unchecked.join(", ")}.`;
  }
  return rows;
}

/** Each board on its own, so that neither a dead one nor a missing leader delays the others. @param {number} periodMs */
function refresh(periodMs) {
  for (const peer of peers.values()) {
    const isDue = Math.abs(Date.now() - peer.askedAt) >= periodMs + (peer === serving ? LATE_MS : 0);
    if (peer.url && isDue && Date.now() >= peer.dueAt) readBoard(peer);
  }
}

/** @param {Peer} peer */
async function readBoard(peer) {
  const began = peer.askedAt = Date.now();
  peer.dueAt = Infinity;
  try {
    const [row] = await post(peer, "board");
    if (row[0] !== "board") throw new Refusal(0, row[1]);
    noteRow(peer, row, began, (began + Date.now()) / 2);
    peer.dueAt = 0;
  } catch (error) {
    peer.dueAt = 0;
    noteFailure(peer, error, began);
  }
}

/**
 * A stop or a pause can't wait until the page has noticed a dead board, and is safe to repeat.
 * @param {string} action @param {string} name @param {string} value
 */
async function request(action, name, value) {
  const first = serving;
  const send = (/** @type {Peer} */ peer) => post(peer, action, name, value)
    .catch((error) => [error instanceof Refusal ? ["refused", error.message] : ["unknown"]]);
  const rows = await send(first);
  const other = [...peers.values()].find((peer) => peer.row && peer !== first);
  if (!other || !["stop", "pause"].includes(action) || rows[0]?.[0] === "committed") return rows;
  const again = await send(other);
  return again[0]?.[0] === "refused" ? rows : again;
}

const app = new App({ read, refresh, request });
const leave = button("Sign out", () => signOut(""), "link");

/** A browser may forbid storage. @param {(storage: Storage) => any} use */
function withStorage(use) {
  try {
    return use(localStorage);
  } catch {
    return null;
  }
}

/** @param {string} key */
function setKey(key) {
  password = "";
  signingKey = key;
  withStorage((storage) => {
    storage.removeItem(STORED_BY_0_4);
    return key ? storage.setItem(STORED, key) : storage.removeItem(STORED);
  });
}

/** With neither a password nor a key, it signs out. @param {string} given */
function signIn(given, key = "") {
  setKey(key);
  password = given;
  for (const peer of [serving, ...peers.values()].filter((one) => one.refusal)) {
    forgetReports(peer.refusal ?? "");
    Object.assign(peer, { row: undefined, refusal: "", dueAt: 0 });
  }
  at("sign-in").hidden = !(leave.hidden = !(given || key));
  app.show(!leave.hidden);
}

/** @param {string} reason */
function signOut(reason) {
  signIn("");
  setText(at("refusal"), reason);
  at("password").focus();
}

at("links").append(leave);
at("sign-in").onsubmit = (/** @type {Event} */ event) => {
  event.preventDefault();
  setText(at("refusal"), "");
  signIn(at("password").value);
  at("password").value = "";
};
const storedAs = (/** @type {string} */ name) => withStorage((storage) => storage.getItem(name)) ?? "";
signIn(storedAs(STORED_BY_0_4), storedAs(STORED));
