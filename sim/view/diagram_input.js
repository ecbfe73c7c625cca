// Pointer and keyboard input for the diagram: selecting events, zooming and panning.

class Diagram extends Drawing {
  /// `model` as for Drawing. `events`: {select, hover, viewChanged, moved}.
  constructor(canvas, model, events) {
    super(canvas, model);
    this.events = events;
    this.listen();
  }

  show(t0, t1) {
    const {begin, end} = this.model.trace, whole = end - begin;
    let span = Math.min(Math.max(t1 - t0, SPAN_MIN), whole * 1.04);
    let from = (t0 + t1) / 2 - span / 2;
    from = Math.max(begin - whole * 0.02, Math.min(from, end + whole * 0.02 - span));
    this.view = {t0: from, t1: from + span};
    this.redraw();
    this.events.viewChanged();
  }
  zoom(factor, around = (this.view.t0 + this.view.t1) / 2) {
    this.show(around - (around - this.view.t0) * factor, around + (this.view.t1 - around) * factor);
  }
  pan(part) {
    const by = (this.view.t1 - this.view.t0) * part;
    this.show(this.view.t0 + by, this.view.t1 + by);
  }
  reveal(place) {
    const t = this.model.trace.at[place], span = this.view.t1 - this.view.t0;
    if (t < this.view.t0 + span * 0.05 || t > this.view.t1 - span * 0.05) this.show(t - span / 2, t + span / 2);
  }

  /// Returns the event at a canvas position, or NONE.
  hit(x, y) {
    const {trace, filter} = this.model;
    if (y < HEAD - 2) {
      const box = this.faultBoxes.find((b) => x >= b.x0 - 2 && x <= b.x1 + 2 && y > 20);
      if (box) return box.place;
      return trace.violation !== NONE && Math.abs(this.x(trace.at[trace.violation]) - x - 4) < 9 ? trace.violation : NONE;
    }
    const reach = (this.view.t1 - this.view.t0) * 7 / (this.width - GUTTER), t = this.timeAt(x);
    let best = NONE, distance = Infinity;
    for (const lane of trace.lanes) {
      if (!(Math.abs(this.y[lane.number] - y) < 11)) continue;
      for (let k = lowerBound(lane.events, t - reach, (i) => trace.at[i]); k < lane.events.length; ++k) {
        const i = lane.events[k], away = Math.abs(trace.at[i] - t);
        if (trace.at[i] > t + reach) break;
        const rank = GLYPH_OF[trace.kind[i]].rank;
        if (!filter.passes(i) || away - rank * reach * 0.08 >= distance) continue;
        distance = away - rank * reach * 0.08;
        best = i;
      }
      const call = lane.calls.find((s) => s.begin <= t && s.end >= t);
      if (best === NONE && call && filter.passes(call.place)) best = call.place;
    }
    return best !== NONE ? best : this.hitMessage(x, y);
  }

  hitMessage(x, y) {
    let best = NONE, distance = 5;
    for (const m of this.drawnMessages || []) {
      const lost = m.receive === NONE, x0 = this.x(m.begin), y0 = this.y[m.from];
      const dx = lost ? 14 : this.x(m.end) - x0, dy = (this.y[m.to] - y0) * (lost ? 0.45 : 1);
      const along = ((x - x0) * dx + (y - y0) * dy) / (dx * dx + dy * dy || 1);
      if (along < 0 || along > 1) continue;
      const away = Math.hypot(x - x0 - along * dx, y - y0 - along * dy);
      if (away >= distance) continue;
      distance = away;
      best = m.receive !== NONE ? m.receive : m.send;
    }
    return best;
  }

  listen() {
    const c = this.canvas;
    let drag = null;
    c.addEventListener('wheel', (e) => {
      e.preventDefault();
      if (e.shiftKey || Math.abs(e.deltaX) > Math.abs(e.deltaY)) this.pan((e.deltaX || e.deltaY) / 900);
      else this.zoom(Math.exp(e.deltaY * 0.0016), this.timeAt(e.offsetX));
    }, {passive: false});
    c.addEventListener('pointerdown', (e) => {
      drag = {x: e.offsetX, view: {...this.view}, moved: false};
      c.setPointerCapture(e.pointerId);
    });
    c.addEventListener('pointermove', (e) => {
      if (drag) {
        const by = (drag.x - e.offsetX) / (this.width - GUTTER) * (drag.view.t1 - drag.view.t0);
        drag.moved ||= Math.abs(drag.x - e.offsetX) > 4;
        if (!drag.moved) return;
        c.classList.add('dragging');
        this.show(drag.view.t0 + by, drag.view.t1 + by);
        return;
      }
      const place = this.hit(e.offsetX, e.offsetY);
      c.classList.toggle('pointing', place !== NONE);
      if (place === this.hover) return;
      this.hover = place === NONE ? null : place;
      this.events.hover(place, e.offsetX, e.offsetY);
      this.redraw();
    });
    c.addEventListener('pointerup', (e) => {
      c.classList.remove('dragging');
      if (drag && !drag.moved) {
        const place = this.hit(e.offsetX, e.offsetY);
        if (place !== NONE) this.events.select(place);
        else this.events.moved(this.timeAt(e.offsetX));
      }
      drag = null;
    });
    c.addEventListener('pointerleave', () => {
      this.hover = null;
      this.events.hover(NONE, 0, 0);
      this.redraw();
    });
    new ResizeObserver(() => this.resize()).observe(c);
  }

  /// Returns the next (by = 1) or previous (by = −1) event on the same lane that passes the filters. beside() moves to
  /// the lane below or above instead.
  neighbour(place, by) {
    const {trace, filter} = this.model, events = trace.lanes[trace.laneOf[place]].events;
    for (let k = lowerBound(events, place) + by; k >= 0 && k < events.length; k += by) if (filter.passes(events[k])) return events[k];
    return NONE;
  }
  beside(place, by) {
    const {trace, filter} = this.model;
    for (let l = trace.laneOf[place] + by; l >= 0 && l < trace.lanes.length; l += by) {
      if (Number.isNaN(this.y[l])) continue;
      const events = trace.lanes[l].events, k = lowerBound(events, trace.at[place], (i) => trace.at[i]);
      for (let away = 0; away < events.length; ++away)
        for (const j of [k + away, k - 1 - away]) if (j >= 0 && j < events.length && filter.passes(events[j])) return events[j];
    }
    return NONE;
  }
}
