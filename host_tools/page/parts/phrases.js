// Puts what the boards say into an owner's words. The boards keep theirs short, to save memory.

import { capitalized } from "./words.js";

// How boards and `raftctl view` begin an error that is due to a missing majority
const OUTAGE = /^(no leader has|no node (has )?answer|node \d+ (leads, but|is said to lead)).*/s;
const COMMAND_ADVICE = /: [^:`]*`raftctl .*/s; // which `raftctl view` has at the end of an error
/** @type {[RegExp, string][]} Reasons of runs and refusals. An app's own reason stays as it is. */
const REASONS = [
  [/^it was resumed at \d+ s$/, "it went on after an interruption, so some seconds may be missing"],
  [/^its place wasn't recorded$/, "its board failed before it had saved how far it was"],
  [/^nothing was left to resume$/, "its board failed, and its end may not have run"],
  [/^it came to another place when.*/, "its board failed, and the app took other steps on the next"],
  [/^(its sleeps overlap|a resumed run waits outside).*/, "its board failed, and this app can't go on with a run ($&)"],
  [/^a lead time .*/, "its board failed, and the next couldn't start the outputs in their order ($&)"],
  [/^its start was recorded too late$/, "the boards couldn't agree on its start in time"],
  [/^the run's progress can't be recorded$/, "the boards couldn't save how far it was"],
  [/^its board failed, gave way or was cut off$/, "its board failed, lost contact, or couldn't do the work"],
  [/^the board stood still, or no leader answered$/, "its board was blocked, or lost contact"],
  [/^pin (\d+) was on for longer than max_on_s$/, "pin $1 was on for longer than its safety limit"],
  [/^min_off_s (?:or interlock_s )?kept pin (\d+) off$/, "pin $1 had to rest, and stayed off"],
  [/^pin (\d+) was on for longer than max_on_s, w.*/, "pin $1 reached its safety limit, with its time before an interruption"],
  [/^pin (\d+) was switched off under it$/, "something else switched pin $1 off"],
  [/^pin (\d+) has no proof that its load runs$/, "pin $1 was on, but its load didn't run"],
  [/^pin (\d+) had no proof for most of a step$/, "pin $1 was on, but its load hardly ran"],
  [/^a takeover may have cost most of a step$/, "it was interrupted, and most of a step may be missing"],
  [/^a step fell short on an earlier board$/, "a step didn't get its time"],
  [/^pin (\d+) can't get its marked step again$/, "it was interrupted, and pin $1 couldn't safely run again"],
  [/^its (shared )?lock (was|is) paused$/, "what it shares with other jobs $2 paused or stopped"],
  [/^two overruns have stopped the job$/, "like every run while the job was stopped"],
  [OUTAGE, "too few boards are in touch with each other"],
  [/^run \d+ hasn't ended$/, "a run is going on"],
  [/^the output of .* is busy with another job.*/s, "its output is in use or has to rest, or a reading is missing. Try again later"],
  [/^LockLost\(.*: pin (\d+) was on for l.*/, "pin $1 was on for longer than its safety limit"],
  [/^LockLost\(.*/, "its board lost the right to switch its outputs"],
  [/^GiveWay\((['"])(.*?)(\1,?\)?)?$/, "no board could do it: $2"],
  [/^([A-Z]\w*(Error|Exception))\((['"]?)(.*?)\3?,?\)?$/, "the app failed with $1 $4"],
];
/** @type {[RegExp, string][]} Within a verdict */
const VERDICTS = [
  [/\bhas no holder/g, "has no board that runs it"],
  [/\bhad its last run cut/g, "had its last run cut short"],
  [/\bcluster has no majority/g, "too few boards are left to work"],
  [/\bcluster has no leader/g, "the boards haven't agreed which of them leads"],
  [/\bcluster has a leader that hasn't replied in time/g, "the board that leads is slow to reply"],
  [/\bA majority needs every voter/g, "It has no board to spare for its decisions"],
  [/\bits watchdog\b/g, "a hang"],
  [/^The health is unknown: .*/, "The boards can't check their health just now."],
  [/\bcan't trust its flash/g, "has damaged data in its memory"],
  [/\bhas an empty log, and no vote until it has caught up/g, "is still copying the data of the others"],
  [/\bhas the log of another founding/g, "has the data of another cluster"],
  [/\bthe store is full/g, "the boards' memory for settings and data is full"],
  [/\bis overfull/g, "has no room for all data"],
  [/\bdiffer in their (keys and values|state machines)/g, "have different data"],
  [/\bhas no proof that its load runs/g, "is switched on, but its load doesn't run"],
  [/\bexceeded max_on_s (twice [a-z ]+) \(.*?` ends that\)/g, "was on for too long $1 (“End the stop” ends that)"],
  [/\bhas ended with an exception/g, "has ended with an error"],
];

/** "Every" for every_s in seconds, and "On below" for on_below. @param {string} name @param {string?} unit */
export function labelOf(name, unit = null) {
  const words = name.split(/[_\s]+/).filter(Boolean);
  const plain = (/** @type {string} */ text) => text.toLowerCase().replace("°", "");
  const isBound = words.at(-1) === "min"; // which may be the opposite of "max"
  if (words.length > 1 && !isBound && plain(words.at(-1) ?? "") === plain(unitOf(name, unit))) words.pop();
  const label = words.join(" ") || name;
  return /^.[A-Z]/.test(label) ? label : capitalized(label); // as in pH
}

/** The declared unit, or else the one that ends the name. @param {string} name @param {string?} unit */
export const unitOf = (name, unit) => unit ?? name.match(/._(ms|s|h)$/)?.[1] ?? "";

/** @param {string} text */
const withBoards = (text) => text.replace(/\bclient (?=\d)/g, "board ").replace(/\b([Nn])ode(s?)\b(?![./])/g,
  (_, first, plural) => `${first === "N" ? "B" : "b"}oard${plural}`);

/** @param {string} reason of a run, or of a board that has given way */
export function reasonText(reason) {
  const [pattern, words] = REASONS.find(([one]) => one.test(reason)) ?? [];
  return pattern && words ? reason.replace(pattern, words).trim() : reason;
}

/** @param {string} reason */
export const isOutage = (reason) => OUTAGE.test(reason);

/** Whether a setting doesn't allow the value. @param {string} reason */
export const isBadValue = (reason) => /^settings\//.test(reason);

/** Without a full stop. @param {string} reason why a change was refused */
export function refusalText(reason) {
  if (isBadValue(reason)) return reason.replace(/^settings\/.*? must be/, "it must be");
  return withBoards(reasonText(reason)).replace(COMMAND_ADVICE, "").replace(/\.$/, "") + (isOutage(reason) ? ". Nothing has changed" : "");
}

/**
 * @param {string} verdict @param {Map<string, string>} labels of the names that the page shows
 * @param {number[]} answering the boards that the page itself reaches
 */
export function verdictText(verdict, labels, answering = []) {
  const named = withBoards(verdict)
    .replace(/\bboard (\d+) doesn't answer/g, (all, id) => answering.includes(+id) ? `board ${id} is cut off` : all)
    .replace(/\b(setting|reading|sensor|job) (\S+?)(?= |\.$)/g,
      (all, type, name) => labels.has(name) ? `${type} “${labels.get(name)}”` : all);
  return VERDICTS.reduce((text, [pattern, words]) => text.replace(pattern, words), named);
}
