// A declared setting, as the control that fits its type. The cluster checks what is entered.

import { button, element, setText } from "./dom.js";
import { labelOf, unitOf } from "./phrases.js";
import { inLargerUnits } from "./words.js";

let settingCount = 0;

export class SettingRow {
  /** @param {any} declared @param {import("./app.js").Actions} actions */
  constructor(declared, actions) {
    const { name, type } = declared;
    const unit = type === "number" ? unitOf(name, declared.unit) : "", title = labelOf(name, unit);
    const outcome = element("p", "outcome");
    const control = this.control = controlFor(declared);
    const label = element("label", "", title, element("p", "weak", rangeOf(declared)));
    const isTyped = type !== "switch"; // A list needs Save too, because an arrow key changes it.
    const sign = button("±", () => {
      control.value = `-${control.value}`.replace("--", "");
      control.oninput();
    });
    sign.type = "button";
    sign.hidden = type !== "number" || (declared.min ?? -1) >= 0; // Some keypads have no minus.
    sign.setAttribute("aria-label", `Change the sign of ${title}`);
    this.unit = unit || name;
    label.title = name; // as raftctl and the app know it
    this.length = element("p", "weak length");
    label.htmlFor = control.id = `setting-${++settingCount}`;
    outcome.setAttribute("role", "status");
    this.save = element("button", "main", "Save");
    this.save.hidden = !isTyped;
    this.misfit = element("p", "bad");
    this.root = element("form", "setting",
      element("div", "row", label, sign, control, unit, this.save), this.length, this.misfit, outcome);
    this.root.noValidate = true;
    this.setEdited(false);
    const send = async () => {
      const value = type === "switch" ? `${control.checked}` : control.value;
      // Some keypads have only a decimal comma. Before three digits it could mean thousands.
      const text = type === "number" ? value.replace(/,(\d\d?)$/, ".$1") : value;
      const isCommitted = await actions.change(outcome, "set", name, text, "Saved");
      if (!isTyped || isCommitted && control.value === value) this.setEdited(false);
      if (!isTyped && !isCommitted) this.draw(this.stored);
    };
    control.oninput = () => {
      this.setEdited(!isTyped || control.value !== this.shown);
      setText(outcome, "");
      this.drawLength();
    };
    control.onchange = () => type === "choice" ? control.oninput() : isTyped || send();
    this.root.onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      send();
    };
  }

  /** An edit isn't overwritten until it is saved or undone. @param {boolean} isEdited */
  setEdited(isEdited) {
    this.isEdited = isEdited;
    this.save.disabled = !isEdited;
  }

  /** @param {any} value null if the stored one doesn't fit */
  draw(value) {
    setText(this.misfit, value === null ? "The stored value isn't allowed: enter another." : "");
    this.stored = value;
    this.shown = `${value ?? ""}`;
    if (this.isEdited) return;
    if (this.control.type === "checkbox") this.control.checked = value;
    else if (this.control.value !== this.shown) this.control.value = this.shown;
    this.drawLength();
  }

  drawLength() {
    setText(this.length, inLargerUnits(+this.control.value, this.unit));
  }
}

/** @param {any} declared */
function controlFor({ type, max, options, default: usual }) {
  if (type === "choice") {
    return element("select", "", ...options.map((/** @type {any} */ one) => new Option(one, one)));
  }
  const input = element("input", "");
  // A field of the type "number" drops what it doesn't know, and so would send 1,5 as 15.
  input.type = type === "switch" ? "checkbox" : type === "number" ? "text" : type;
  if (type === "switch") input.setAttribute("role", "switch");
  if (type === "number") Object.assign(input, { className: "number", inputMode: "decimal" });
  if (type === "time" && usual.length > 5) input.step = 1;
  if (type === "text") input.maxLength = max;
  return input;
}

/** @param {any} declared */
function rangeOf({ type, min, max }) {
  if (type !== "number") return "";
  if (min === null) return max === null ? "" : `up to ${max}`;
  return max === null ? `from ${min}` : `${min} to ${max}`;
}
