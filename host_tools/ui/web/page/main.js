// @ts-check
// The page: a run that its server tells, or one that was kept.

import { Cards } from "view/cards.js";
import { drawLegend } from "view/legend.js";
import { connect, toast } from "view/live.js";
import { Logs, made } from "view/logs.js";
import { furthestOf, leaderOf, Run, shownNodes } from "view/model.js";
import { headlineOf, isSure, Panel } from "view/panel.js";
import { Player } from "view/player.js";
import { Ring } from "view/ring.js";

/** @typedef {import("view/live.js").Do} Do */

const PACES = [1, 2, 5, 10, 20, 50, 100];
const TEXT_MS = 90; // nobody reads faster
const RUSH_MS = 200; // the same of nodes at full speed, whose logs rush by
const MAX_RECORDS = 400_000; // of a live run
const KEYS = [
  ["space or .", "pause, and play"],
  ["← →", "to what happened before, or next"],
  ["F", "to what happens now"],
  ["C", "a client writes"],
  ["R", "the leader is killed and started again"],
  ["T", "one follower's election timeout runs out"],
  ["A", "those of all followers do, at the same time"],
  ["B", "all nodes that are down or paused go on"],
  ["1 to 9", "choose that node; K kills or starts it, P pauses it"],
  ["M", "read a message that is on its way, then the next"],
  ["Escape", "choose nothing"],
];

/** @param {string} id */
const at = (id) => /** @type {any} */ (document.getElementById(id));

const source = /** @type {HTMLElement} */ (document.documentElement.cloneNode(true)); // for `keep`
const kept = JSON.parse(at("run").textContent);
const run = new Run(kept ? Infinity : MAX_RECORDS);
const player = new Player(run, !kept);
/** @type {any} a node's id, or a message */
let chosen = null;
let writes = 0;
let drawn = 0; // when what can be read was

/** @type {Do|null} */
const send = kept ? null : connect(
  (records) => {
    run.take(records);
    player.hear();
  },
  () => {
    if (!player.isLive) location.reload(); // another run may be there now
  },
  () => player.stop(),
);
/** @type {Do|null} A deed acts on the present, so the picture returns there. */
const act = send && ((name, facts) => {
  if (player.isLive) player.follow();
  send(name, facts);
});
const panel = new Panel(run, act);
const cards = new Cards(at("boards"), act);
const logs = new Logs(at("logs"), run.texts, run.skipped);
drawLegend(at("kinds"));
const ring = new Ring(at("ring"), {
  node: (id) => {
    chosen = chosen === id ? null : id;
    drawn = 0;
  },
  enter: choose,
  letter: (letter) => {
    chosen = letter;
    player.goTo(player.time);
  },
  cut: (pairs) => {
    if (pairs.length === 1) act?.("cut", { one: pairs[0][0], other: pairs[0][1] });
    else act?.("sever", { pairs });
  },
});

/** By a key: the next one goes on from there. @param {any} what */
function choose(what) {
  chosen = what;
  panel.draw(run.at(player.time), player.time, chosen);
  panel.focus();
}

function draw() {
  const time = player.go();
  const state = run.at(time);
  const isOver = !kept && !player.isLive && time >= player.end;
  const headline = isOver ? "The view has ended" : headlineOf(state, time);
  if (at("headline").textContent !== headline) at("headline").textContent = headline;
  const advice = state.world.advice ?? "";
  if (at("advice").textContent !== advice) at("advice").textContent = advice;
  document.body.classList.toggle("leaderless", !leaderOf(state));
  ring.draw(state, time, chosen);
  if (performance.now() - drawn > (state.world.slow > 1 ? TEXT_MS : RUSH_MS)) {
    drawn = performance.now();
    cards.draw(state);
    logs.draw(state);
    panel.draw(state, time, chosen);
  }
  requestAnimationFrame(draw);
}

// What can be done without choosing a node

const write = () => act?.("put", { key: at("key").value, value: at("value").value });

at("write").onsubmit = (/** @type {Event} */ event) => {
  event.preventDefault();
  write();
};
for (const pace of PACES) {
  at("slow").append(new Option(pace === 1 ? "at real speed" : `${pace} times slower`, `${pace}`));
}
at("slow").onchange = () => act?.("world", { slow: Number(at("slow").value) });
for (const id of ["delay", "loss"]) {
  at(id).onchange = () => act?.("world", { [id]: Number(at(id).value) });
}
at("mend").onclick = () => act?.("sever", { pairs: [] });
at("more").onclick = () => {
  const { voters = [], others = [] } = leaderOf(run.head) ?? furthestOf(run.head) ?? {};
  const spare = [...run.head.nodes.keys()].find((id) => ![...voters, ...others].includes(id));
  if (spare && isSure(run.head, `Add node ${spare} to the cluster?`)) act?.("add", { node: spare });
  if (!spare) toast("All nodes of this cluster are members: remove one first.");
};
at("keep").onclick = keep;
// After a click, the space bar is the player's again.
addEventListener("click", (event) => {
  if (!(/** @type {Element} */ (event.target).closest("#scenes"))) at("scenes").open = false;
  if (event.detail) /** @type {HTMLElement|null} */ (document.activeElement?.closest("button, summary, .node"))?.blur();
});
at("ask").onclick = () => at("help").showModal();
at("help").append(made("h2", "", "Keys"), ...KEYS.flatMap(([key, text]) => {
  const line = made("p", "");
  line.append(made("kbd", "", key), ` ${text}`);
  return [line];
}), made("p", "note", "Messages that take less than a moment are drawn for a fifth of a second."));
const close = made("button", "", "Close");
close.onclick = () => at("help").close();
at("help").append(close);

/** @type {Record<string, () => void>} */
const HANDS = {
  " ": () => player.toggle(),
  ".": () => player.toggle(),
  ArrowLeft: () => player.step(-1),
  ArrowRight: () => player.step(1),
  f: () => player.follow(),
  c: () => act?.("put", { key: "lamp", value: ++writes % 2 ? "on" : "off" }),
  r: () => {
    const leader = leaderOf(run.head);
    if (!leader) return;
    act?.("kill", { node: leader.id });
    act?.("start", { node: leader.id });
  },
  t: () => followers().slice(0, 1).forEach((node) => act?.("timeout", { node: node.id })),
  a: () => followers().forEach((node) => act?.("timeout", { node: node.id })),
  b: () => shownNodes(run.head).forEach((node) => {
    if (node.life === "down") act?.("start", { node: node.id });
    if (node.life === "paused") act?.("resume", { node: node.id });
  }),
  k: () => {
    const node = run.head.nodes.get(chosen);
    if (node) act?.(node.life === "down" ? "start" : "kill", { node: chosen });
  },
  p: () => {
    const node = run.head.nodes.get(chosen);
    if (node) act?.(node.life === "paused" ? "resume" : "pause", { node: chosen });
  },
  m: () => {
    const letters = () => run.at(player.time).letters;
    player.goTo(letters().length ? player.time : run.lastLetter(player.time));
    const next = letters()[(letters().indexOf(chosen) + 1) % letters().length];
    if (next) choose(next);
  },
  "?": () => at("help").showModal(),
  Escape: () => {
    if (document.activeElement?.closest("#chosen")) ring.focus(chosen);
    chosen = null;
    at("scenes").open = false;
  },
};
const followers = () =>
  shownNodes(run.head).filter((node) => node.life === "up" && node.role !== "leader");

addEventListener("keydown", (event) => {
  const target = /** @type {HTMLElement} */ (event.target);
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const isSlid = target.matches("[type=range]") && event.key.startsWith("Arrow");
  if (isSlid || target.closest("input:not([type=range]), select, dialog")) return;
  if (event.key === " " && target.closest("button, summary")) return;
  const key = event.key.length === 1 ? event.key.toLowerCase() : event.key;
  if (run.head.nodes.has(Number(key)) && key !== " ") choose(Number(key));
  else if (HANDS[key]) HANDS[key]();
  else return;
  event.preventDefault();
});

/** @param {string} part packed (history.py) */
async function unpacked(part) {
  const bytes = Uint8Array.from(atob(part), (letter) => letter.charCodeAt(0));
  const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate"));
  return JSON.parse(await new Response(stream).text());
}

/** Save this page with its own records, so that it works after the view has ended too. */
async function keep() {
  const stream = new Blob([JSON.stringify(run.records)]).stream().pipeThrough(new CompressionStream("deflate"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const part = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  const copy = /** @type {any} */ (source.cloneNode(true));
  copy.querySelector("#run").textContent = JSON.stringify([part]);
  copy.querySelector("#scene-list").replaceChildren();
  const href = URL.createObjectURL(new Blob([`<!doctype html>\n${copy.outerHTML}`], { type: "text/html" }));
  Object.assign(made("a", ""), { href, download: "run.html" }).click();
}

document.body.classList.add(kept ? "kept" : "live-page");
if (kept) {
  for (const part of kept) run.take(await unpacked(part));
  player.time = run.begin;
}
requestAnimationFrame(draw);
