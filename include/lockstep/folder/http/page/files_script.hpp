// The script that shows the directory at any moment, and downloads files.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset files_script{
    "/page-files.js",
    R"asset(import { button, byId, command, element, icon, note, redraw, visible } from "./page-dom.js";
import { askToRestore, download } from "./page-edits.js";
import { getInSession, mayEdit, NotFound, objectsOf, Refusal, reasonOf } from "./page-requests.js";
import {
  capitalised,
  counted,
  grouped,
  nameOf,
  pathText,
  percentEncoded,
  rawPath,
  shellWord,
  sizeText,
  timeText,
} from "./page-text.js";

/** @import { Removals } from "./page-acts.js" */
/** @import { Entry, Extent, LogRecord } from "./page-requests.js" */
/** @import { RawPath } from "./page-text.js" */
/** @typedef {number | Date | null} Moment An index, a time, or null for now. */

const ENTRIES_MAX = 1000;
const SLIDER_REST_MS = 80;

const slider = /** @type {HTMLInputElement} */ (byId("index"));
const clock = /** @type {HTMLInputElement} */ (byId("time"));

/** @type {{path: RawPath, moment: Moment}} */
let view = { path: "", moment: null };
/**
 * The removals of the chosen row. They are offered for as long as the view stays at `before`.
 * @type {{before: number, removals: Removals | null} | null}
 */
let chosen = null;
let topName = "";
/** The replicated directory as a word of a shell. A restore must not depend on where it is pasted. */
let topWord = "";
let request = new AbortController();
let isLoading = false;
/** The newest index when the listing was last read, or -1 if it must be read again. */
let readAt = -1;

/** @type {(moment: Moment) => string} */
const whenText = (moment) => (moment instanceof Date ? moment.toISOString() : `${moment ?? ""}`);

/** @type {(path: RawPath) => string} */
const query = (path) => `path=${percentEncoded(path)}&at=${whenText(view.moment)}`;

/** @type {(entry: Entry) => HTMLElement} */
function entryRow(entry) {
  const path = rawPath(entry);
  const name = pathText(nameOf(path));
  if (entry.type === "directory") {
    const enter = () => {
      byId("crumbs").focus({ preventScroll: true });
      show(path, view.moment);
    };
    return element(
      "li",
      {},
      button({ class: "row", "data-key": path }, enter, icon("directory"), visible(name, "name")),
    );
  }
  const attributes = { class: "tool", "data-key": path, title: "Download", "aria-label": `Download ${name}` };
  const restoring = { class: "action", "data-key": `/restore/${path}`, "aria-label": `Restore ${name}` };
  const isFile = entry.type === "file";
  return element(
    "li",
    { class: "row" },
    icon(isFile ? "file" : "moved"),
    visible(name, "name"),
    element("span", { class: "size" }, isFile ? sizeText(entry.size) : "link"),
    view.moment !== null && mayEdit()
      ? button(restoring, () => askToRestore(path, whenText(view.moment)), "Restore")
      : "",
    isFile
      ? button(attributes, () => download(path, whenText(view.moment), entry.size), icon("download"))
      : element("span", { class: "tool" }),
  );
}

/** @type {(entries: Entry[]) => HTMLElement[]} */
function listing(entries) {
  /** @type {(entry: Entry) => number} */
  const rank = (entry) => (entry.type === "directory" ? 0 : 1);
  const inside = entries.filter((entry) => rawPath(entry) !== view.path);
  const rows = inside
    .slice(0, ENTRIES_MAX)
    .sort((a, b) => rank(a) - rank(b) || a.path.localeCompare(b.path, "en", { numeric: true }))
    .map(entryRow);
  if (inside.length > rows.length)
    rows.push(note(`These are the first ${grouped(ENTRIES_MAX)} names. “lockstep show” prints all.`));
  return rows.length > 0 ? rows : [note("This directory is empty.")];
}

/** @type {() => (HTMLElement | string)[]} */
function crumbs() {
  const names = view.path === "" ? [] : view.path.split("/");
  return [topName, ...names.map(pathText)].flatMap((name, depth) => {
    const path = names.slice(0, depth).join("/");
    const crumb = button({ "data-key": path }, () => show(path, view.moment), visible(name, "name"));
    return depth === 0 ? [crumb] : ["/", crumb];
  });
}

/** @type {(time: Date) => string} */
const localTime = (time) => new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);

/** @type {(signal: AbortSignal) => Promise<void>} */
async function showMoment(signal) {
  const { moment } = view;
  if (moment === null) return redraw("moment", ["The latest state"]);
  if (moment instanceof Date) {
    redraw("moment", [`As they were at ${timeText(moment)}`]);
    const answer = await getInSession(`/tree?${query("")}&depth=0`, signal).catch(() => null);
    if (!signal.aborted) slider.value = answer?.headers.get("Lockstep-Index") ?? slider.min;
    return;
  }
  /** @type {LogRecord[]} */
  const [record] = await objectsOf(`/log?before=${moment + 1}&limit=1`, 1, signal).catch(() => []);
  if (signal.aborted) return;
  clock.value = record ? localTime(new Date(record.time)) : "";
  redraw("moment", [`As they were at ${record ? `${timeText(new Date(record.time))}, ` : ""}index ${moment}`]);
}

/**
 * The index at which `path` was seen to be absent, or null if it exists now.
 * @type {(path: RawPath, signal: AbortSignal) => Promise<string | null>}
 */
async function absentAt(path, signal) {
  const now = (await getInSession("/tree?depth=0", signal)).headers.get("Lockstep-Index");
  try {
    await getInSession(`/tree?depth=0&path=${percentEncoded(path)}&at=${now}`, signal);
    return null;
  } catch (error) {
    if (error instanceof NotFound) return now;
    throw error;
  }
}

/**
 * Newer files may be other people's work, and a command may be run much later. So none of these can replace a file.
 * @type {(path: RawPath, moment: Moment, signal: AbortSignal) => Promise<HTMLElement[]>}
 */
async function restoreCommands(path, moment, signal) {
  if (moment === null) return [];
  const restore = (/** @type {RawPath} */ what) => `lockstep -C ${topWord} restore ${shellWord(what)}`;
  if (chosen?.removals && chosen.before === moment) {
    const { path: top, first, last, count } = chosen.removals;
    return [command(`${restore(top)} --removals ${first}-${last}`, `Bring back the ${counted(count, "removed path")}`)];
  }
  const words = `${restore(path)} --at ${whenText(moment)}`;
  const seen = await absentAt(path, signal);
  if (seen !== null) return [command(`${words} --unchanged-since ${seen}`, "Bring this directory back")];
  return [command(`${words} --dry-run`, "List the newer files that going back to this moment would replace")];
}

async function load() {
  request.abort();
  request = new AbortController();
  const { signal } = request;
  const { path, moment } = view;
  readAt = Number(slider.max);
  isLoading = true;
  showMoment(signal);
  /** @type {HTMLElement[]} */
  let rows;
  /** @type {HTMLElement[]} */
  let restore = [];
  try {
    // One line is the directory itself, and one more shows that the list is cut.
    rows = listing(await objectsOf(`/tree?${query(path)}&depth=1`, ENTRIES_MAX + 2, signal));
    restore = await restoreCommands(path, moment, signal);
  } catch (error) {
    if (signal.aborted) return;
    if (moment === null || !(error instanceof Refusal)) readAt = -1;
    rows = [note(capitalised(reasonOf(error)))];
  }
  isLoading = false;
  redraw("crumbs", crumbs());
  redraw("files", rows);
  redraw("restore", restore);
}

/** @type {(path: RawPath, moment: Moment) => void} */
function show(path, moment) {
  if (path !== view.path) byId("files").scrollTop = 0;
  view = { path, moment };
  byId("now").setAttribute("aria-pressed", `${moment === null}`);
  byId("moment").dataset.tone = moment === null ? "unknown" : "warn";
  if (!(moment instanceof Date)) slider.value = `${moment ?? slider.max}`;
  load();
}

/**
 * Shows a directory as it was before an act.
 * @type {(path: RawPath, before: number, removals: Removals | null) => void}
 */
export function visit(path, before, removals) {
  chosen = { before, removals };
  show(path, before);
  byId("browser").scrollIntoView({ block: "nearest" });
}

/**
 * Call with each answer of the node.
 * @type {(extent: Extent, newest: number) => void}
 */
export function updateFiles(extent, newest) {
  topName = nameOf(extent.directory) || "/";
  topWord = shellWord(rawPath({ path: extent.directory }));
  slider.min = `${extent.oldest}`;
  slider.max = `${newest}`;
  if (view.moment === null && document.activeElement !== clock) clock.value = localTime(new Date());
  if (view.moment === null) slider.value = slider.max;
  const isStale = readAt === -1 || (view.moment === null && readAt !== newest);
  if (isStale && !isLoading) show(view.path, view.moment);
}

/** Has the next updateFiles() draw the listing again. */
export function forgetFiles() {
  readAt = -1;
}

let sliderTimer = 0;
slider.addEventListener("input", () => {
  view.moment = slider.value === slider.max ? null : slider.valueAsNumber;
  clearTimeout(sliderTimer);
  sliderTimer = setTimeout(() => show(view.path, view.moment), SLIDER_REST_MS);
});
clock.addEventListener("change", () => {
  const time = new Date(clock.value);
  if (time.getTime() >= 0) show(view.path, time);
});
byId("now").addEventListener("click", () => show(view.path, null));
)asset"};

}  // namespace lockstep::detail::page
