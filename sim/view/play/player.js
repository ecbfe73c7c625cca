// Moves the cursor through a run. Virtual time passes slowly while messages travel, so that the eye can follow them.
import { lowerBound } from "./viewer.js";

/** @import { Run } from "./run.js" */

// Real milliseconds, at normal speed.
const MESSAGE_MS = 700;
const HEARTBEAT_MS = 130;
const FRAME_MS_MAX = 200;
/** Virtual nanoseconds per real millisecond while no message travels. */
const IDLE_RATE = 0.6e6;

export class Player {
  time = 0;
  speed = 1;
  isPlaying = false;
  /** The cursor stands still while the server makes the next run. */
  isWaiting = false;
  #frame = 0;

  /** @param {Run} run @param {() => void} changed */
  constructor(run, changed) {
    this.run = run;
    this.changed = changed;
  }

  /** @param {number} time */
  seek(time, plays = false) {
    const { begin, end } = this.run.trace;
    this.time = Math.min(Math.max(Math.round(time), begin), end);
    this.isPlaying = plays && this.time < end;
    cancelAnimationFrame(this.#frame);
    const since = performance.now();
    if (this.isPlaying) this.#frame = requestAnimationFrame(() => this.#advance(performance.now() - since));
    this.changed();
  }

  toggle() {
    this.seek(this.time === this.run.trace.end ? 0 : this.time, !this.isPlaying);
  }

  /** @param {1 | -1} direction */
  step(direction) {
    const { steps } = this.run;
    const next = direction > 0 ? lowerBound(steps, this.time + 1, Number) : lowerBound(steps, this.time, Number) - 1;
    this.seek(steps[next] ?? direction * Infinity);
  }

  /** @param {number} elapsedMs */
  #advance(elapsedMs) {
    const { flights, captions, trace } = this.run;
    const stop = captions.find(({ at }) => at > this.time)?.at ?? trace.end;
    let leftMs = this.isWaiting ? 0 : Math.min(elapsedMs, FRAME_MS_MAX) * this.speed;
    let time = this.time;
    while (leftMs > 0 && time < stop) {
      const rate = this.#rateAt(time);
      const next = Math.min(time + Math.ceil(leftMs * rate), flights.nextChange(time), stop);
      leftMs -= (next - time) / rate;
      time = next;
    }
    this.seek(time, time < stop);
  }

  /** @param {number} time */
  #rateAt(time) {
    const { flights } = this.run;
    const seen = flights.at(time);
    if (seen.length === 0) return IDLE_RATE;
    return Math.min(IDLE_RATE, flights.delay / (seen.every((f) => f.isRoutine) ? HEARTBEAT_MS : MESSAGE_MS));
  }
}
