// Runs before the page: its clock, timers and requests then belong to simulated.py.

let now = START_MS, timers = [];
const requests = [], settlers = [], realTimeout = setTimeout, RealDate = Date;
const settled = () => new Promise((resume) => realTimeout(resume));

window.Date = class extends RealDate {
  constructor(ms = now) { super(ms); }
  static now() { return now; }
};
window.setTimeout = (call, ms) => timers[timers.push({ call, at: now + ms }) - 1];
window.setInterval = (call, ms) => timers.push({ call, at: now + ms, ms });
window.clearTimeout = (timer) => timers = timers.filter((one) => one !== timer);
localStorage.setItem("key", "any");

window.fetch = (url, { body, signal }) => new Promise((resolve, reject) => {
  const board = +(url.match(/board-(\d)/)?.[1] ?? FIRST_BOARD);
  const reply = (rows) => resolve({ ok: true, text: async () => rows.join("\n") });
  signal.onabort = reject;
  if (url.endsWith("/challenge")) return reply([`["challenge", "${board}-0123456789abcdef", ""]`]);
  requests.push([settlers.push(reply) - 1, board, ...body.split("\n").slice(1)]);
});

/** Delivers the replies, lets the time pass, and returns the new requests. */
window.advance = async (ms, replies) => {
  now = ms;
  for (const [number, rows] of replies) settlers[number](rows);
  await settled();
  const due = timers.filter((timer) => timer.at <= now);
  timers = timers.filter((timer) => timer.at > now || timer.ms);
  for (const timer of due) timer.call();
  await settled();
  return requests.splice(0);
};
