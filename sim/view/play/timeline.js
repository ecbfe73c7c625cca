// The slider over the whole run, with its leaders, its faults and the healing phase.
import { clockText, setText, termStyle } from "./dom.js";
import { numberOf } from "./flights.js";
import { byId, element } from "./viewer.js";

/** @param {import("./run.js").Run} run */
export function loadTimeline({ trace, faults, healing, hasFailed }) {
  /** @param {number} span */
  const percent = (span) => `${(100 * span) / (trace.end - trace.begin)}%`;
  /** @param {string} className @param {{begin: number, end: number}} span */
  const band = (className, { begin, end }, text = "", style = "") =>
    element(
      "span",
      { className, style: `left: ${percent(begin - trace.begin)}; width: ${percent(end - begin)}; ${style}` },
      element("span", {}, text),
    );
  byId("bands").replaceChildren(
    ...trace.nodes.flatMap((lane) =>
      lane.roles
        .filter((r) => r.role === "leader")
        .map((r) => band("reign", r, `node ${numberOf(lane.name)} leads`, termStyle(r.term))),
    ),
    ...faults
      .filter((fault) => fault.name !== "campaign")
      .sort((a, b) => a.begin - b.begin || a.end - b.end)
      .map((fault) => band("trouble", fault, fault.name)),
    band("healing", { begin: healing, end: Math.max(healing, trace.end) }, "Healing"),
  );
  byId("bands").classList.toggle("failed", hasFailed);
  Object.assign(byId("seek"), { min: trace.begin, max: trace.end });
}

/** @param {number} time */
export function showTime(time) {
  byId("seek").value = String(time);
  byId("seek").ariaValueText = clockText(time);
  setText(byId("clock"), clockText(time));
}
