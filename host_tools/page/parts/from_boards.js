// The page as boards serve it: it signs in, reads one board, and goes on with another if that fails.

import { App, CURRENT_S, rowsOf } from "./app.js";
import { at, button, setText } from "./dom.js";

/**
 * @typedef {import("./app.js").Rows} Rows
 * @typedef {object} Peer
 * @property {number} id
 * @property {string} url empty if it serves no page, or its address isn't known
 * @property {any[]|null} [row] its latest; null if it didn't reply
 * @property {number} dueAt when to request its row again
 */

const HEAD_MS = 4000; // a board sends the head of a reply before it waits for the cluster
const REPLY_MS = 20000;
const PEER_MS = 4000;
const REFUSED_MS = 60000; // each wrong password counts as a guess
const BUSY = 503, BUSY_TRIES = 4, BUSY_MS = 400;
const WRONG = 401, BLOCKED = 429;
const STORED = "password";

class Refusal extends Error {
  /** @param {number} status @param {string} text */
  constructor(status, text) {
    super(text.trim());
    this.status = status;
  }
}

/** @type {Map<number, Peer>} */
const peers = new Map();
/** @type {Peer} */
let serving = { id: 0, url: location.origin, dueAt: 0 };
/** @type {Peer|null} */
let lost = null;
let password = "";

/** @param {Peer} peer @param {string} action @returns {Promise<Rows>} */
async function post(peer, action, name = "", value = "") {
  const body = [password, action, name, value].join("\n");
  for (let tries = 1; ; tries++) {
    const abort = new AbortController();
    const timer = setTimeout(() => abort.abort(), HEAD_MS);
    setTimeout(() => abort.abort(), REPLY_MS);
    const reply = await fetch(`${peer.url}/api`, { method: "POST", body, signal: abort.signal });
    clearTimeout(timer);
    const text = await reply.text();
    if (reply.ok) return text.split("\n").filter(Boolean).map((line) => JSON.parse(line));
    if (reply.status !== BUSY || tries === BUSY_TRIES) throw new Refusal(reply.status, text);
    await new Promise((resume) => setTimeout(resume, BUSY_MS * (1 + Math.random())));
  }
}

/** @param {Peer} peer @param {unknown} error */
function noteFailure(peer, error) {
  peer.row = null;
  peer.dueAt = Date.now() + (error instanceof Refusal && error.status === WRONG ? REFUSED_MS : PEER_MS);
}

/** The state by the serving board; by another if that one is silent or cut off. @param {number} verdictS */
async function read(verdictS) {
  const others = [...peers.values()].filter((peer) => peer.url && peer !== serving);
  /** @type {[Peer, Rows]|undefined} */
  let best;
  for (const peer of [serving, ...others.sort((one, other) => +!one.row - +!other.row)]) {
    if (best ? !peer.row?.[3] : peer !== serving && !peer.row && peer.dueAt > Date.now() + PEER_MS) continue;
    try {
      const rows = await post(peer, "state", "", `${verdictS}`);
      const isCurrent = rowsOf(rows, "cluster")[0][1] < CURRENT_S;
      peer.row = rows.find((row) => row[0] === "board");
      if (isCurrent || !best) best = [peer, rows];
      if (isCurrent) break;
    } catch (error) {
      if (peer === serving && error instanceof Refusal && [WRONG, BLOCKED].includes(error.status)) {
        signOut(error.message);
        break;
      }
      noteFailure(peer, error);
    }
  }
  if (!best) throw new Error("no board answers");
  return follow(...best);
}

/** Makes that board the serving one. Returns its rows, and one for each other board. @param {Peer} peer @param {Rows} rows */
function follow(peer, rows) {
  const [[id, , leader, , , hosts]] = rowsOf(rows, "board");
  if (peer !== serving) lost = serving;
  else if (lost?.row?.[3]) lost = null;
  peers.set(peer.id = id, serving = peer);
  for (const [other, host, port] of rowsOf(rows, "cluster")[0][2]) {
    /** @type {Peer} */
    const known = peers.get(other) ?? { id: other, url: "", dueAt: 0 };
    const address = host || hosts[other];
    if (known !== serving && address && port) known.url = `http://${address}:${port}`;
    peers.set(other, known);
  }
  const why = lost?.row ? "is cut off from the others" : "has stopped answering";
  setText(at("notice"), lost ? `Board ${lost.id} ${why}. This page goes on with board ${id}.` : "");
  setText(at("source"), `From board ${id}, at ${new URL(peer.url).host}.`);
  const others = [...peers.values()].filter((other) => other !== serving);
  others.forEach(refresh);
  return [...rows, ...others.map((other) => other.row ?? otherRow(other, leader))];
}

/** @param {Peer} peer @param {number} leader */
function otherRow({ id, url, row }, leader) {
  if (row === null) return ["other", id, "doesn't answer", true];
  return ["other", id, url ? "…" : `${id === leader ? "leader; " : ""}no page in reach`, false];
}

/** In the background, so that a dead board delays nothing. @param {Peer} peer */
async function refresh(peer) {
  if (!peer.url || Date.now() < peer.dueAt) return;
  peer.dueAt = Infinity;
  try {
    const [row] = await post(peer, "board");
    if (row[1] !== peer.id) throw new Error("another board has its address now");
    peer.row = row;
    peer.dueAt = Date.now() + PEER_MS / 2;
  } catch (error) {
    noteFailure(peer, error);
  }
}

/**
 * A stop or a pause can't wait until the page has noticed a dead board, and is safe to repeat.
 * @param {string} action @param {string} name @param {string} value
 */
async function request(action, name, value) {
  const first = serving;
  try {
    return await post(first, action, name, value);
  } catch (error) {
    if (error instanceof Refusal) return [["refused", error.message]];
    const other = [...peers.values()].find((peer) => peer.row && peer !== first);
    const rows = other && ["stop", "pause"].includes(action) ? await post(other, action, name, value) : [];
    if (rows[0]?.[0] === "committed") return rows;
    throw error;
  }
}

const app = new App({ read, request });
const leave = button("Sign out", () => signOut(""), "link");

/** A browser may forbid storage. @param {(storage: Storage) => any} use */
function withStorage(use) {
  try {
    return use(localStorage);
  } catch {
    return null;
  }
}

/** @param {string} given empty to sign out */
function signIn(given) {
  password = given;
  withStorage((storage) => given ? storage.setItem(STORED, given) : storage.removeItem(STORED));
  at("sign-in").hidden = !(leave.hidden = !given);
  app.show(!!given);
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
signIn(withStorage((storage) => storage.getItem(STORED)) ?? "");
