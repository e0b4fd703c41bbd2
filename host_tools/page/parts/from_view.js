// The page as `raftctl view` serves it: each request has a WebSocket of its own.

import { App } from "./app.js";
import { at, element } from "./dom.js";

/** @param {string} action @param {string} name @param {string} value @returns {Promise<any[][]>} */
const request = (action, name, value) => new Promise((resolve, reject) => {
  const socket = new WebSocket(new URL("owner", location.href).href.replace("http", "ws"));
  socket.onopen = () => socket.send(JSON.stringify([action, name, value]));
  socket.onmessage = (event) => resolve(JSON.parse(event.data));
  socket.onclose = reject;
});

at("links").append(Object.assign(element("a", "", "Raft, live"), { href: "raft" }));
new App({ read: () => request("state", "", ""), request }).show(true);
