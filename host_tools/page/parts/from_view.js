// The page as `raftctl view` serves it: each request has a WebSocket of its own.

import { App } from "./app.js";
import { at, element } from "./dom.js";
import { noteReports } from "./reports.js";

/** @param {string} action @param {string} name @param {string} value @returns {Promise<any[][]>} */
const request = (action, name, value) => new Promise((resolve, reject) => {
  const socket = new WebSocket(new URL("owner", location.href).href.replace("http", "ws"));
  socket.onopen = () => socket.send(JSON.stringify([action, name, value]));
  socket.onmessage = (event) => resolve(JSON.parse(event.data));
  socket.onclose = reject;
});

const BOARDS_MS = 1500; // less than on boards, since a dead board delays the reply
let refreshedAt = 0; // infinite during a request

async function refresh() {
  if (Date.now() - refreshedAt < BOARDS_MS) return;
  refreshedAt = Infinity;
  const began = Date.now();
  noteReports(await request("boards", "", "").catch(() => []), began);
  refreshedAt = began;
}

at("links").append(Object.assign(element("a", "", "Raft, live"), { href: "raft" }));
new App({ read: () => request("state", "", ""), refresh, request }).show(true);
