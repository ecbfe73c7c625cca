// The script that shows changes as they arrive.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset changes_script{
    "/page-changes.js", R"asset(import { addNewer, addOlder, LONG_PAUSE_MAX_MS, PATHS_MAX } from "./page-acts.js";
import { button, byId, disc, element, note, redraw, visible } from "./page-dom.js";
import { visit } from "./page-files.js";
import { getInSession, hasSession, linesOf, pause } from "./page-requests.js";
import { capitalised, counted, grouped, timeText } from "./page-text.js";

/** @import { Act } from "./page-acts.js" */
/** @import { Tone } from "./page-dom.js" */
/** @import { Change, Extent, LogRecord } from "./page-requests.js" */

const ROWS_MAX = 50;
const DRAW_MS = 100;
const RETRY_MS = 1000;
/** The node sends a comment every 15 s. */
const SILENCE_MAX_MS = 40_000;

/** @type {Record<string, Tone>} */
const TONES = { created: "good", changed: "busy", removed: "bad" };

/** @type {Act[]} */
let newestFirst = [];
let isDrawDue = false;

/** @type {(what: string) => string} */
const kindText = (what) => (what === "attributes" ? "mode or time changed" : what);

/** @type {(change: Change) => string} */
function verb(change) {
  if (change.conflict_of) return "conflict copy made";
  return change.what === "moved" ? `moved from ${change.old_path}` : kindText(change.what);
}

/** @type {(act: Act) => string} */
function actText({ node, lead, counts }) {
  const count = [...counts.values()].reduce((sum, one) => sum + one, 0);
  if (node === 0 || !lead) return `${counted(count, "path")} changed meanwhile`;
  const text = `${capitalised(verb(lead))} on node ${node}`;
  if (counts.size === 1) return count > 1 ? `${text}, with ${counted(count - 1, "more path")}` : text;
  return `${text}. In all: ${[...counts].map(([what, one]) => `${grouped(one)} ${kindText(what)}`).join(", ")}`;
}

/** @type {(act: Act) => HTMLElement} */
function actRow(act) {
  const change = act.node === 0 ? undefined : act.lead;
  const name = change ? change.path + (change.type === "directory" ? "/" : "") : "Caught up with the other nodes";
  const what = change?.what ?? "busy";
  const time = new Date(act.endedMs);
  const key = act.before;
  // The button may outlast `act`, if the list is read again.
  const show = () => {
    const { directory, node, removals } = newestFirst.find((one) => one.before === key) ?? act;
    visit(directory, key, node === 0 ? null : removals);
  };
  const row = button(
    { class: "row", "data-key": `${key}`, title: "Show the directory before this change" },
    show,
    change?.conflict_of ? disc("warn") : disc(TONES[what] ?? "unknown", what === "attributes" ? "changed" : what),
    element("span", { class: "what" }, visible(name, "name"), element("small", {}, visible(actText(act)))),
    element("time", { datetime: time.toISOString() }, timeText(time)),
  );
  return element("li", {}, row);
}

function drawSoon() {
  if (isDrawDue) return;
  isDrawDue = true;
  setTimeout(() => {
    isDrawDue = false;
    redraw(
      "changes",
      newestFirst.length > 0 ? newestFirst.map(actRow) : [note("Edit a file on any node, and it appears here.")],
    );
  }, DRAW_MS);
}

/** @type {(isLive: boolean) => void} */
function showLive(isLive) {
  byId("live").dataset.tone = isLive ? "good" : "unknown";
  redraw("live", [isLive ? "● Live" : "Not connected"]);
}

/**
 * Reads back until the newest acts have all their records, since a row must lead to the moment before the first one.
 * @type {(signal: AbortSignal, heard: () => void) => Promise<Act[]>}
 */
async function latestActs(signal, heard) {
  /** @type {Act[]} */
  const acts = [];
  for await (const line of linesOf(`/log?limit=${PATHS_MAX}`, signal)) {
    heard();
    /** @type {LogRecord} */
    const record = JSON.parse(line);
    addOlder(acts, record);
    if (acts.length <= ROWS_MAX) continue;
    const time = Date.parse(record.time);
    const mayGrow = (/** @type {Act} */ act) =>
      act.beganMs - time <= LONG_PAUSE_MAX_MS && act === acts.findLast((one) => one.node === act.node);
    if (!acts.slice(0, ROWS_MAX).some(mayGrow)) break;
  }
  return acts.slice(0, ROWS_MAX);
}

/**
 * Shows the latest acts, and then each new record, until the stream ends.
 * @type {(signal: AbortSignal, heard: () => void) => Promise<void>}
 */
async function stream(signal, heard) {
  /** @type {Extent} */
  const extent = await (await getInSession("/history", signal)).json();
  newestFirst = await latestActs(signal, heard);
  drawSoon();
  showLive(true);
  for await (const line of linesOf(`/events?after=${newestFirst[0]?.last ?? extent.oldest}`, signal)) {
    heard();
    if (line === "event: reset") return;
    if (!line.startsWith("data:")) continue;
    addNewer(newestFirst, JSON.parse(line.slice("data:".length)));
    newestFirst.splice(ROWS_MAX);
    drawSoon();
  }
}

/** Never ends. A hidden tab gives its stream back, since a browser has only six connections to a node. */
export async function followChanges() {
  for (; ; await pause(RETRY_MS)) {
    if (!hasSession() || document.hidden) continue;
    const request = new AbortController();
    const end = () => request.abort();
    let silence = setTimeout(end, SILENCE_MAX_MS);
    const heard = () => {
      clearTimeout(silence);
      silence = setTimeout(end, SILENCE_MAX_MS);
    };
    document.addEventListener("visibilitychange", end, { signal: request.signal });
    await stream(request.signal, heard).catch(end);
    end();
    showLive(false);
  }
}
)asset"};

}  // namespace lockstep::detail::page
