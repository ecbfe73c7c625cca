// When each message of a trace is seen on its link.
import { lowerBound, NONE } from "./viewer.js";

/** `part` is the stretch of the link, from 0 at the sender to 1 at the receiver.
 * @typedef {{begin: number, end: number, from: number, to: number, part: [number, number], type: string, label: string, isRoutine: boolean}} Flight */

/** A message that takes this many times the usual delay was held up. It is seen only as it leaves and arrives. */
const DELAYS_MAX = 5;
const ROUTINE = /^(heartbeat|founding|digest|synced|machine digest)/;

/** @param {string} lane */
export const numberOf = (lane) => Number(lane.replace(/\D+/, ""));

/** @param {import("./viewer.js").TraceEvent} sent */
function labelOf({ text, values: { type = "" } = {} }) {
  if (type.endsWith("reply") && text.includes("refused")) return type.replace("reply", "refused");
  if (text.startsWith("append: nothing")) return "append (empty)";
  if (type === "append") return `append ${text.split(" ")[1]}`;
  return type
    .replace("vote request", "vote?")
    .replace("vote reply", "vote granted")
    .replace("append reply", "append ok");
}

export class Flights {
  /** @param {import("./viewer.js").Trace} trace */
  constructor({ messages, events }) {
    const delays = Float64Array.from(messages, (m) => m.end - m.begin)
      .filter(Boolean)
      .sort();
    const delay = delays[delays.length >> 1] ?? 1;
    /** The usual delay of a message. */
    this.delay = delay;
    /** @type {Flight[]} */
    this.all = [];
    for (const { send, receive, begin, end, type } of messages) {
      const sent = events[send];
      // Standing reports repeat the same bytes, so the trace may pair one with a later arrival.
      if (!sent || sent.text === "standing report") continue;
      const way = {
        from: numberOf(sent.lane),
        to: sent.values?.to ?? 0,
        type,
        label: labelOf(sent),
        isRoutine: ROUTINE.test(sent.text),
      };
      if (receive !== NONE && end - begin <= delay * DELAYS_MAX) {
        this.all.push({ ...way, begin, end, part: [0, 1] });
        continue;
      }
      this.all.push({ ...way, begin, end: begin + Math.ceil(delay / 2), part: [0, 0.5] });
      if (receive !== NONE) this.all.push({ ...way, begin: end - Math.ceil(delay / 2), end, part: [0.5, 1] });
    }
    this.all.sort((a, b) => a.begin - b.begin);
  }

  /** @param {number} time */
  at(time) {
    return this.all.slice(this.#after(time - this.delay * DELAYS_MAX), this.#after(time)).filter((f) => f.end > time);
  }

  /** The next time at which a flight begins or ends.
   * @param {number} time */
  nextChange(time) {
    return this.at(time).reduce((first, f) => Math.min(first, f.end), this.all[this.#after(time)]?.begin ?? Infinity);
  }

  /** @param {number} time */
  #after(time) {
    return lowerBound(this.all, time + 1, (f) => f.begin);
  }
}
