// @ts-check
// Which time is shown: now, or any that was; and the line on which one goes there.

import { TONES } from "view/model.js";

/** @typedef {import("view/model.js").Run} Run */

const LAG_MS = 180; // behind what happens now, so that all of it has come
const SPEEDS = [0.1, 0.25, 0.5, 1, 2, 5, 20];
const MARKED = ["leader", "deed", "scene", "snapshot", "drop"];

/** @param {string} id */
const at = (id) => /** @type {any} */ (document.getElementById(id));

export class Player {
  /** @param {Run} run @param {boolean} isLive */
  constructor(run, isLive) {
    this._run = run;
    this._ahead = -Infinity; // of the run's time before this page's
    this._seen = performance.now();
    this._drawnAt = 0;
    this.isLive = isLive;
    this.isFollowing = isLive;
    this.isPlaying = true;
    this.time = 0;
    this.speed = 1;
    for (const speed of SPEEDS) at("speed").append(new Option(`${speed} ×`, `${speed}`, speed === 1, speed === 1));
    at("speed").onchange = () => {
      this.speed = Number(at("speed").value);
      this.isFollowing = false;
    };
    at("time").oninput = () => this.goTo(Number(at("time").value));
    at("play").onclick = () => this.toggle();
    at("now").onclick = () => this.follow();
    at("back").onclick = () => this.step(-1);
    at("on").onclick = () => this.step(1);
  }

  /** Something has come. */
  hear() {
    this._ahead = Math.max(this._ahead, this._run.end - performance.now());
  }

  /** Nothing more will come. */
  stop() {
    this.isLive = this.isFollowing = false;
  }

  get end() {
    if (!this.isLive) return this._run.end;
    return Math.max(this._run.begin, performance.now() + this._ahead - LAG_MS);
  }

  toggle() {
    if (!this.isPlaying && !this.isLive && this.time >= this.end) this.time = this._run.begin;
    this.isPlaying = !this.isPlaying;
    this.isFollowing = false;
  }

  follow() {
    this.isFollowing = this.isLive;
    this.isPlaying = true;
    this.speed = 1;
    at("speed").value = "1";
  }

  /** @param {number} time */
  goTo(time) {
    this.time = time;
    this.isFollowing = false;
    this.isPlaying = false;
  }

  /** @param {number} way -1: to what happened before, 1: next */
  step(way) {
    const times = this._run.happenings.map((happening) => happening.at);
    const found = way < 0 ? times.filter((time) => time < this.time - 1).pop()
      : times.find((time) => time > this.time);
    this.goTo(Math.min(found ?? (way < 0 ? this._run.begin : this.end), this.end));
  }

  /** @returns {number} the time to be shown */
  go() {
    const now = performance.now();
    if (this.isFollowing) this.time = this.end;
    else if (this.isPlaying) this.time += (now - this._seen) * this.speed;
    this._seen = now;
    if (this.time >= this.end) {
      this.time = this.end;
      if (!this.isLive) this.isPlaying = false;
    }
    this.time = Math.max(this.time, this._run.begin);
    if (now - this._drawnAt > 100) {
      this._drawnAt = now;
      this._draw();
    }
    return this.time;
  }

  _draw() {
    const [begin, end] = [this._run.begin, Math.max(this.end, this._run.begin + 1)];
    const line = at("time");
    [line.min, line.max, line.value] = [begin, end, this.time];
    at("play").textContent = this.isPlaying ? "Pause" : "Play";
    at("end").hidden = this.isLive || this.time < this.end;
    at("now").setAttribute("aria-pressed", `${this.isFollowing}`);
    const behind = (end - this.time) / 1000;
    at("clock").textContent = this.isFollowing ? "now" : this.isLive ? `${behind.toFixed(1)} s ago`
      : `${((this.time - begin) / 1000).toFixed(1)} s`;
    line.setAttribute("aria-valuetext", at("clock").textContent);
    this._drawBand(begin, end);
  }

  /** Who led when, and what happened. @param {number} begin @param {number} end */
  _drawBand(begin, end) {
    const canvas = /** @type {HTMLCanvasElement} */ (at("band"));
    const [width, height] = [canvas.clientWidth, canvas.clientHeight];
    const scale = devicePixelRatio;
    [canvas.width, canvas.height] = [width * scale, height * scale];
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
    const style = getComputedStyle(canvas);
    const x = (/** @type {number} */ time) => ((time - begin) / (end - begin)) * width;
    pen.scale(scale, scale);
    pen.font = "600 11px system-ui, sans-serif";
    pen.fillStyle = style.getPropertyValue("--line"); // no leader
    pen.fillRect(0, height / 2 - 2, width, 4);
    this._run.reigns.forEach((reign, i) => {
      const [from, to] = [Math.max(0, x(reign.at)), x(this._run.reigns[i + 1]?.at ?? end)];
      if (!reign.leader) return;
      pen.fillStyle = style.getPropertyValue(`--t${reign.term % TONES}`);
      pen.fillRect(from, 4, Math.max(1, to - from - 1), height - 8);
      if (to - from > 46) {
        pen.fillStyle = style.getPropertyValue("--on-term");
        pen.fillText(`node ${reign.leader}`, from + 5, height / 2 + 4);
      }
    });
    pen.fillStyle = style.color;
    for (const { at: when, kind } of this._run.happenings) {
      if (MARKED.includes(kind) && when >= begin) pen.fillRect(x(when), kind === "deed" ? 0 : height - 4, 1.5, 4);
    }
  }
}
