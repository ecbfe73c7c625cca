// The trace viewer's diagram and its list of causes, tied to the player's cursor.
import { SECOND } from "./scenario.js";
import { byId, Details, Diagram, Filter, NONE } from "./viewer.js";

const CAUSES_MAX = 400;
const FIRST_SPAN = SECOND / 2;

export class Causes {
  #isInView = false;

  /** @param {import("./player.js").Player} player */
  constructor(player) {
    const { trace } = player.run;
    const canvas = byId("diagram");
    /** @type {import("./viewer.js").Model} */
    this.model = { trace, filter: new Filter(trace), selected: NONE, past: null, story: [], instant: 0 };
    /** @param {number} place */
    const select = (place) => {
      this.#mark(place);
      player.seek(this.model.trace.events[place]?.t ?? player.time);
    };
    this.details = new Details(byId("details"), this.model, select);
    this.diagram = new Diagram(canvas, this.model, {
      select,
      moved: (time) => player.seek(time),
      hover: (place) => canvas.setAttribute("title", this.model.trace.events[place]?.text ?? ""),
      viewChanged: () => {},
    });
    this.diagram.show(0, FIRST_SPAN);
    byId("zoom-in").onclick = () => this.diagram.zoom(1 / 2, player.time);
    byId("zoom-out").onclick = () => this.diagram.zoom(2, player.time);
    byId("explain").onclick = () => {
      byId("causes").scrollIntoView();
      this.#mark(this.model.trace.events.filter((e) => e.t <= player.time).length - 1);
    };
    byId("to-causes").onclick = () => {
      byId("causes").scrollIntoView();
      select(this.model.trace.violation);
    };
    // A plain wheel scrolls the page.
    byId("stage").addEventListener("wheel", (e) => e.ctrlKey || e.stopPropagation(), { capture: true });
    new IntersectionObserver((changes) => {
      this.#isInView = Boolean(changes.at(-1)?.isIntersecting);
      this.show(player.time);
    }).observe(canvas);
  }

  /** @param {import("./viewer.js").Trace} trace */
  load(trace) {
    Object.assign(this.model, { trace, filter: new Filter(trace) });
    this.diagram.layOut();
    this.#mark(trace.violation);
  }

  /** @param {number} time */
  show(time) {
    if (!this.#isInView) return;
    const { t0, t1 } = this.diagram.view;
    this.model.instant = time;
    if (time < t0 || time > t1) this.diagram.show(time - (t1 - t0) / 2, time + (t1 - t0) / 2);
    this.diagram.redraw();
  }

  /** @param {number} place */
  #mark(place) {
    const { model } = this;
    model.selected = place;
    model.past = place === NONE ? null : model.trace.pastOf(place);
    model.story = model.trace.storyOf(place, CAUSES_MAX);
    this.details.show();
    this.diagram.redraw();
  }
}
