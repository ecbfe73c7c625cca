// Places the nodes in a ring, with their links and the messages on them.
import { Card } from "./card.js";
import { setText } from "./dom.js";
import { UNTIL_MENDED } from "./scenario.js";
import { byId, element } from "./viewer.js";

/** @import { Session } from "./session.js" */
/** @typedef {{x: number, y: number}} Point */

const MESSAGES_SHOWN_MAX = 60;
/** Messages keep to the right of their link, so that the two directions do not cover each other. */
const LANE_EM = 1.1;

/** Scales the values to span 0 to 1.
 * @param {number[]} values */
function stretched(values) {
  const [low, high] = [Math.min(...values), Math.max(...values)];
  return values.map((value) => (high - low < 0.01 ? 0.5 : (value - low) / (high - low)));
}

/** @param {Point} a @param {Point} b @param {number} part */
const between = (a, b, part) => ({ x: a.x + (b.x - a.x) * part, y: a.y + (b.y - a.y) * part });

/** @param {Point} point */
const placed = ({ x, y }) => `left: ${x}px; top: ${y}px;`;

export class Ring {
  /** @type {Card[]} */
  #cards = [];
  /** @type {{a: number, b: number, wire: HTMLElement, button: HTMLElement}[]} */
  #links = [];
  /** @type {Point[]} */
  #centres = [];
  #cardSize = { x: 0, y: 0 };
  #messages = element("div", { ariaHidden: "true" });
  #box = byId("ring");

  /** @param {Session} session */
  constructor(session) {
    this.session = session;
    new ResizeObserver(() => {
      this.#layOut();
      this.show();
    }).observe(this.#box);
  }

  /** Keeps the buttons if it can, so that the keyboard's focus stays. */
  load() {
    const { ids, workload } = this.session.player.run;
    document.body.dataset.workload = workload;
    document.body.dataset.nodes = ids.length <= 3 ? "few" : ids.length <= 5 ? "some" : "many";
    if (ids.length !== this.#cards.length) {
      this.#cards = ids.map((id) => new Card(this.session, id));
      this.#links = ids.flatMap((a) => ids.slice(a).map((b) => this.#link(a, b)));
      this.#box.replaceChildren(
        ...this.#links.map((l) => l.wire),
        ...this.#cards.map((c) => c.root),
        ...this.#links.map((l) => l.button),
        this.#messages,
      );
    }
    this.#layOut();
  }

  show() {
    const { run, time } = this.session.player;
    for (const card of this.#cards) card.show();
    for (const { a, b, wire, button } of this.#links) {
      const [there, back] = [run.cutsOf(a, b, time).length > 0, run.cutsOf(b, a, time).length > 0];
      const isCut = there || back;
      const direction = there === back ? "" : there ? ` ${a}→${b}` : ` ${b}→${a}`;
      wire.classList.toggle("cut", isCut);
      button.classList.toggle("mends", isCut);
      button.toggleAttribute("disabled", !this.session.canAct);
      button.title = `${isCut ? "Mend" : "Cut"} the link between ${a} and ${b}`;
      button.ariaLabel = button.title;
      setText(button, isCut ? `Mend${direction}` : "✂");
    }
    this.#messages.replaceChildren(
      ...run.flights
        .at(time)
        .slice(-MESSAGES_SHOWN_MAX)
        .map((flight) => this.#message(flight, time)),
    );
  }

  /** @param {number} a @param {number} b */
  #link(a, b) {
    const onclick = this.session.inTurn(() => {
      const { run, time } = this.session.player;
      const cuts = [...run.cutsOf(a, b, time), ...run.cutsOf(b, a, time)];
      return cuts.length > 0 ? this.session.connect(a, [b]) : this.session.add(`cut ${a} | ${b} for ${UNTIL_MENDED}`);
    });
    return {
      a,
      b,
      wire: element("div", { className: "wire", onclick }),
      button: element("button", { className: "link", onclick }),
    };
  }

  /** @param {import("./flights.js").Flight} flight @param {number} time */
  #message({ from, to, begin, end, part: [first, last], type, label, isRoutine }, time) {
    const { start, finish, angle } = this.#way(from, to);
    const part = first + ((last - first) * (time - begin)) / (end - begin);
    const point = between(start, finish, part);
    // A label leaves with its tail at one card, and arrives with its head at the other.
    const shift = [Math.cos(angle), Math.sin(angle)].map((along) => `${(along * (1 - 2 * part) - 1) * 50}%`).join(" ");
    const aside = `margin: ${Math.cos(angle) * LANE_EM}em ${-Math.sin(angle) * LANE_EM}em;`;
    const style = `${placed(point)} ${aside} translate: ${shift}; --colour: var(--${last < 1 ? "lost" : type})`;
    if (isRoutine) return element("i", { className: "message routine", style });
    return element("span", { className: "message", style }, label, element("b", { style: `rotate: ${angle}rad` }, "→"));
  }

  /** The stretch of a link between the edges of its cards.
   * @param {number} from @param {number} to */
  #way(from, to) {
    const a = this.#centres[from - 1] ?? { x: 0, y: 0 };
    const b = this.#centres[to - 1] ?? a;
    const covered = Math.min(this.#cardSize.x / Math.abs(b.x - a.x), this.#cardSize.y / Math.abs(b.y - a.y), 1) / 2;
    return { start: between(a, b, covered), finish: between(b, a, covered), angle: Math.atan2(b.y - a.y, b.x - a.x) };
  }

  #layOut() {
    const count = this.#cards.length;
    const { offsetWidth = 0, offsetHeight = 0 } = this.#cards[0]?.root ?? {};
    const angles = this.#cards.map((_, i) => ((count % 2 ? i : i - 0.5) * 2 * Math.PI) / count);
    const downs = stretched(angles.map((angle) => -Math.cos(angle)));
    this.#cardSize = { x: offsetWidth, y: offsetHeight };
    this.#centres = stretched(angles.map(Math.sin)).map((across, i) => ({
      x: offsetWidth / 2 + across * (this.#box.clientWidth - offsetWidth),
      y: offsetHeight / 2 + (downs[i] ?? 0) * (this.#box.clientHeight - offsetHeight),
    }));
    for (const [i, { root }] of this.#cards.entries()) root.style.cssText = placed(this.#centres[i] ?? this.#cardSize);
    for (const { a, b, wire, button } of this.#links) {
      const { start, finish, angle } = this.#way(a, b);
      wire.style.cssText = `${placed(start)} width: ${Math.hypot(finish.x - start.x, finish.y - start.y)}px; rotate: ${angle}rad`;
      const crossesCentre = 2 * (b - a) === count;
      button.style.cssText = placed(between(start, finish, crossesCentre ? 0.35 : 0.5));
    }
  }
}
