// A declared setting, as the control that fits its type. The cluster checks what is entered.

import { button, element, setText } from "./dom.js";
import { Outcome } from "./outcome.js";
import { isBadValue, labelOf, unitOf } from "./phrases.js";
import { inLargerUnits, otherZone } from "./words.js";

const ABANDONED_MS = 30000; // after which an edit ends, if its field has lost the focus
const MAX_LINES = 9;
const TIMES = /^\d\d?(:\d\d| ?[ap]m)/i; // the default of a time, or of a list of them

let settingCount = 0;

export class SettingRow {
  /** @param {any} declared @param {import("./app.js").Actions} actions */
  constructor(declared, actions) {
    const { name, type } = declared;
    const unit = type === "number" ? unitOf(name, declared.unit) : "", title = labelOf(name, unit);
    const outcome = this.outcome = new Outcome(actions);
    const control = this.control = controlFor(declared);
    const label = element("label", "", title, this.range = element("p", "weak"));
    const isTyped = type !== "switch"; // A list needs Save too, because an arrow key changes it.
    const sign = button("±", () => {
      control.value = `-${control.value}`.replace("--", "");
      control.oninput();
    });
    sign.type = "button";
    sign.hidden = type !== "number" || (declared.min ?? -1) >= 0; // Some keypads have no minus.
    sign.setAttribute("aria-label", `Change the sign of ${title}`);
    this.declared = declared;
    /** @type {any} the last known; null if it doesn't fit, and undefined if none is known */
    this.stored = undefined;
    this.knownAt = this.touchedAt = 0;
    this.shown = "";
    this.unit = unit || name;
    label.title = name; // as raftctl and the app know it
    this.length = element("p", "weak length");
    label.htmlFor = control.id = `setting-${++settingCount}`;
    this.save = element("button", "main", "Save");
    this.save.hidden = !isTyped;
    this.misfit = element("p", "bad");
    this.note = element("p", "weak note");
    this.root = element("form", `setting ${type}`,
      element("div", "row", label, sign, control, unit, this.save), this.length, this.note, this.misfit, outcome.root);
    this.root.noValidate = true;
    this.setEdited(false);
    const send = async () => {
      const value = type === "switch" ? `${control.checked}` : control.value;
      // Some keypads have only a decimal comma. Before three digits it could mean thousands.
      const text = type === "number" ? value.replace(/,(\d\d?)$/, ".$1") : value;
      // On a phone, the card of the job that a new time affects is out of sight.
      const skips = actions.skips(), saved = () => ["Saved.", ...actions.skips().filter((one) => !skips.includes(one))].join(" ");
      const [result, reason] = await outcome.send(["set", name, text], saved);
      if (result === "committed") this.take(isTyped ? text : text === "true", Date.now());
      // Only a value that isn't allowed stays, so that the owner can correct it.
      if (!isTyped || control.value === value && !isBadValue(reason)) this.setEdited(false);
    };
    control.oninput = () => {
      this.setEdited(!isTyped || control.value !== this.shown);
      this.touchedAt = Date.now();
      outcome.clear();
    };
    control.onkeydown = (/** @type {KeyboardEvent} */ event) => {
      if (type !== "text" || event.key !== "Enter" || event.isComposing) return;
      event.preventDefault();
      this.save.click();
    };
    control.onchange = () => type === "choice" ? control.oninput() : isTyped || send();
    this.root.onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      send();
    };
  }

  /** An edit isn't overwritten until it is sent, undone or abandoned. @param {boolean} isEdited */
  setEdited(isEdited) {
    this.isEdited = isEdited;
    this.save.disabled = !isEdited;
  }

  /**
   * A board that has had no leader since its start gives the default for a key that it has missed.
   * @param {any} value as `stored` @param {number} knownAt when it was current; 0 if that is unknown
   */
  take(value, knownAt) {
    if (value === undefined || knownAt < this.knownAt || !knownAt && value === this.declared.default) return;
    [this.stored, this.knownAt] = [value, knownAt];
  }

  /** @param {import("./app.js").Picture} picture */
  draw(picture) {
    const { control, declared, stored } = this, isUnknown = stored === undefined;
    if (document.activeElement === control) this.touchedAt = Date.now();
    if (Date.now() - this.touchedAt > ABANDONED_MS) this.setEdited(false);
    this.shown = `${stored ?? ""}`;
    if (!this.isEdited) {
      if (declared.type === "switch") Object.assign(control, { checked: !!stored, indeterminate: isUnknown });
      else if (control.value !== this.shown) control.value = this.shown;
    }
    while (control.rows < MAX_LINES && control.scrollHeight > control.clientHeight + 1) control.rows++;
    let note = isUnknown ? "The stored value isn't known now." : picture.isCurrent ? "" : "Last known value.";
    if (this.isEdited && this.shown && declared.type !== "switch") {
      note = `Not saved. The ${picture.isCurrent ? "stored" : "last known"} value is ${this.shown}.`;
    }
    setText(this.note, note);
    setText(this.range, otherZone && TIMES.test(declared.default) ? `in ${otherZone} time` : rangeOf(declared));
    setText(this.length, inLargerUnits(+control.value, this.unit));
    setText(this.misfit, stored === null ? "The stored value isn't allowed: enter another." : "");
    this.outcome.draw(picture, this.shown, !!this.isEdited);
  }
}

/** @param {any} declared */
function controlFor({ type, max, options, default: usual }) {
  if (type === "choice") {
    return element("select", "", ...options.map((/** @type {any} */ one) => new Option(one, one)));
  }
  // Unlike an input, it can wrap a long text, such as a list of times.
  if (type === "text") return Object.assign(element("textarea", ""), { rows: 1, maxLength: max });
  const input = element("input", "");
  // A field of the type "number" drops what it doesn't know, and so would send 1,5 as 15.
  input.type = type === "switch" ? "checkbox" : type === "number" ? "text" : type;
  if (type === "switch") input.setAttribute("role", "switch");
  if (type === "number") Object.assign(input, { className: "number", inputMode: "decimal" });
  if (type === "time" && usual.length > 5) input.step = 1;
  return input;
}

/** @param {any} declared */
function rangeOf({ type, min, max }) {
  if (type !== "number") return "";
  if (min === null) return max === null ? "" : `up to ${max}`;
  return max === null ? `from ${min}` : `${min} to ${max}`;
}
