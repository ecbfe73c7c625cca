// The script that shows changes as they arrive.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset changes_script{
    "/page-changes.js", R"asset(import { button, byId, disc, element, note, redraw, visible } from "./page-dom.js";
import { visit } from "./page-files.js";
import { getInSession, hasSession, linesOf, objectsOf, pause } from "./page-requests.js";
import { capitalised, counted, parentOf, rawPath, timeText } from "./page-text.js";

/** @import { Tone } from "./page-dom.js" */
/** @import { Change, Extent, LogRecord } from "./page-requests.js" */
/** @typedef {{index: number, time: string, node: number, first: Change | undefined, count: number}} Summary */

const RECORDS_MAX = 50;
const DRAW_MS = 100;
const RETRY_MS = 1000;
/** The node sends a comment every 15 s. */
const SILENCE_MAX_MS = 40_000;

/** @type {Record<string, Tone>} */
const TONES = { created: "good", changed: "busy", removed: "bad" };

/** @type {Summary[]} */
let newestFirst = [];
let isDrawDue = false;

/** @type {(record: LogRecord) => Summary} */
const summarise = ({ index, time, node, changes }) => ({ index, time, node, first: changes[0], count: changes.length });

/** @type {(change: Change) => string} */
function verb(change) {
  if (change.conflict_of) return "conflict copy made";
  if (change.what === "moved") return `moved from ${change.old_path}`;
  return change.what === "attributes" ? "mode or time changed" : change.what;
}

/** @type {(record: Summary) => HTMLElement} */
function recordRow({ index, time, node, first, count }) {
  const change = node === 0 ? undefined : first;
  const name = change ? change.path + (change.type === "directory" ? "/" : "") : "Caught up with the other nodes";
  const more = count > 1 ? `, with ${counted(count - 1, "more path")}` : "";
  const words = change
    ? `${capitalised(verb(change))} on node ${node}${more}`
    : `${counted(count, "path")} changed meanwhile`;
  const what = change?.what ?? "busy";
  const isRemoval = what === "removed";
  const row = button(
    { class: "row", "data-key": `${index}`, title: `Show the directory ${isRemoval ? "before" : "after"} this change` },
    () => visit(change ? parentOf(rawPath(change)) : "", isRemoval ? index - 1 : index),
    change?.conflict_of ? disc("warn") : disc(TONES[what] ?? "unknown", what === "attributes" ? "changed" : what),
    element("span", { class: "what" }, visible(name, "name"), element("small", {}, visible(words))),
    element("time", { datetime: time }, timeText(new Date(time))),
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
      newestFirst.length > 0 ? newestFirst.map(recordRow) : [note("Edit a file on any node, and it appears here.")],
    );
  }, DRAW_MS);
}

/** @type {(isLive: boolean) => void} */
function showLive(isLive) {
  byId("live").dataset.tone = isLive ? "good" : "unknown";
  redraw("live", [isLive ? "● Live" : "Not connected"]);
}

/**
 * Shows the latest records, and then each new one, until the stream ends.
 * @type {(signal: AbortSignal, heard: () => void) => Promise<void>}
 */
async function stream(signal, heard) {
  /** @type {Extent} */
  const extent = await (await getInSession("/history", signal)).json();
  /** @type {LogRecord[]} */
  const records = await objectsOf(`/log?limit=${RECORDS_MAX}`, RECORDS_MAX, signal);
  newestFirst = records.map(summarise);
  drawSoon();
  showLive(true);
  for await (const line of linesOf(`/events?after=${newestFirst[0]?.index ?? extent.oldest}`, signal)) {
    heard();
    if (line === "event: reset") return;
    if (!line.startsWith("data:")) continue;
    newestFirst = [summarise(JSON.parse(line.slice("data:".length))), ...newestFirst.slice(0, RECORDS_MAX - 1)];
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
