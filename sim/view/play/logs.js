// Shows the ends of all logs, with one column for each index.
import { fill, termStyle } from "./dom.js";
import { byId, element } from "./viewer.js";

/** @import { Run } from "./run.js" */

const COLUMNS = 12;

/** Of a node that is down, only the entries that were durable are shown.
 * @param {Run} run @param {number} id @param {number} time */
function logOf(run, id, time) {
  const { running, role } = run.stateOf(id, time);
  const { log = "", last = 0, durable = 0, commit = 0 } = run.lastStateOf(id, time) ?? {};
  const ranges = log.split(" ").map((range) => range.split(/[-:]/).map(Number));
  return { id, running, isStarting: running && !role, ranges, last: running ? last : durable, durable, commit };
}

/** @param {Run} run @param {ReturnType<typeof logOf>} log @param {number} index */
function cell(run, { ranges, last, durable, commit }, index) {
  if (index > last) return element("td");
  const term = ranges.find(([from = 0, to = 0]) => from <= index && index <= to)?.[2];
  if (!term) return element("td", { title: `Entry ${index} is part of a snapshot` }, "·");
  const stage = index <= commit ? "committed" : index <= durable ? "durable" : "unsynced";
  const title = [`Entry ${index} of term ${term}, ${stage}`, run.entries.get(`${index}:${term}`)]
    .filter(Boolean)
    .join(": ");
  return element("td", { className: `entry ${stage}`, style: termStyle(term), title }, String(term));
}

/** @param {Run} run @param {number} time */
export function showLogs(run, time) {
  const logs = run.ids.map((id) => logOf(run, id, time));
  const first = Math.max(COLUMNS, ...logs.map((log) => log.last)) - COLUMNS + 1;
  const indexes = Array.from({ length: COLUMNS }, (_, i) => first + i);
  /** @param {ReturnType<typeof logOf>} log */
  const cells = (log) =>
    log.isStarting
      ? [element("td", { colSpan: COLUMNS, className: "quiet" }, "starting")]
      : log.last > 0 && log.last < first
        ? [element("td", { colSpan: COLUMNS }, `← ends at entry ${log.last}`)]
        : indexes.map((index) => cell(run, log, index));
  fill(byId("logs"), [logs, run.trace.head.hash], () => [
    element(
      "tr",
      { className: "quiet" },
      ...["index", ...indexes].map((name) => element("th", { scope: "col" }, String(name))),
    ),
    ...logs.map((log) =>
      element(
        "tr",
        { className: log.running ? "" : "down" },
        element("th", { scope: "row" }, `Node ${log.id}`),
        ...cells(log),
      ),
    ),
  ]);
}
