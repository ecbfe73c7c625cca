// The script that groups records into acts. An act is what a person did, such as one `rm -r`, `cp -r` or checkout.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset acts_script{"/page-acts.js",
                                   R"asset(import { commonPath, parentOf, rawPath } from "./page-text.js";

/** @import { Change, LogRecord } from "./page-requests.js" */
/** @import { RawPath } from "./page-text.js" */
/**
 * @typedef {object} Removals
 * @property {RawPath} path has all removed paths at or below it
 * @property {number} first the index of the first removal
 * @property {number} last
 * @property {number} count
 */
/**
 * @typedef {object} Act
 * @property {number} node 0 for a gap
 * @property {number} before the last index before it began
 * @property {number} last the index of its last record
 * @property {number} beganMs
 * @property {number} endedMs
 * @property {Change | undefined} lead the change that names it
 * @property {Map<string, number>} counts of its changes, by kind
 * @property {RawPath} directory held all its paths before it began
 * @property {RawPath} scope has all its paths at or below it
 * @property {Map<RawPath, string>} edited the kind of change of each path
 * @property {Removals | null} removals
 * @property {boolean} isAlone no other record joins it
 */

/** A record does not tell who made it or why. So records of one node count as one act if they follow this closely. */
const PAUSE_MAX_MS = 1000;
/** Copying or removing a large directory has longer pauses. `lockstep restore` allows the same. */
export const LONG_PAUSE_MAX_MS = 10_000;
export const PATHS_MAX = 200_000;

/** @type {(change: Change) => RawPath} */
const formerPath = (change) =>
  rawPath(change.old_path ? { path: change.old_path, path_base64: change.old_path_base64 } : change);

/**
 * A file that is renamed over another one removes no path.
 * @type {(record: LogRecord) => Change[]}
 */
function changesOf({ changes }) {
  const taken = new Set(changes.filter((change) => change.what !== "removed").map(rawPath));
  return changes.filter((change) => change.what !== "removed" || !taken.has(rawPath(change)));
}

/** @type {(record: LogRecord) => boolean} */
const standsAlone = ({ node, changes }) => node === 0 || changes.some((change) => change.conflict_of);

/**
 * Whether both changes may be parts of one copy, or of one removal.
 * @type {(act: Act, change: Change) => boolean}
 */
function continuesWork(act, change) {
  const kinds = [change.what, act.lead?.what];
  const copies = kinds.every((what) => what === "created" || what === "attributes");
  return (copies || kinds.every((what) => what === "removed")) && commonPath(act.scope, rawPath(change)) !== "";
}

/**
 * A second edit of a path is another act, or no row would lead to the version between the two. But a program that
 * writes a file often sets its mode or time afterwards.
 * @type {(act: Act, change: Change) => boolean}
 */
function repeats(act, change) {
  const other = act.edited.get(rawPath(change)) ?? act.edited.get(formerPath(change));
  const kinds = [change.what, other];
  return other !== undefined && (kinds.includes("removed") || !kinds.includes("attributes"));
}

/** @type {(act: Act, record: LogRecord) => boolean} */
function belongsTo(act, record) {
  if (act.isAlone || standsAlone(record) || act.edited.size >= PATHS_MAX) return false;
  const time = Date.parse(record.time);
  const pause = Math.max(act.beganMs - time, time - act.endedMs);
  return changesOf(record).every(
    (change) => !repeats(act, change) && pause <= (continuesWork(act, change) ? LONG_PAUSE_MAX_MS : PAUSE_MAX_MS),
  );
}

/**
 * People look for what was lost. So a removal names an act if it has one, and among equals the topmost path does.
 * @type {(change: Change, lead: Change) => boolean}
 */
function outranks(change, lead) {
  const rank = (/** @type {Change} */ { what }) => (what === "removed" ? 0 : what === "attributes" ? 2 : 1);
  const depth = (/** @type {Change} */ { path }) => path.split("/").length;
  return (rank(change) - rank(lead) || depth(change) - depth(lead)) < 0;
}

/** @type {(act: Act, change: Change, index: number) => void} */
function addChange(act, change, index) {
  const [path, former] = [rawPath(change), formerPath(change)];
  act.directory = act.lead ? commonPath(act.directory, parentOf(former)) : parentOf(former);
  act.scope = act.lead ? commonPath(act.scope, path) : path;
  if (!act.lead || outranks(change, act.lead)) act.lead = change;
  act.counts.set(change.what, (act.counts.get(change.what) ?? 0) + 1);
  const isNews = change.what !== "attributes" || !act.edited.has(path);
  if (isNews && !act.isAlone) act.edited.set(path, change.what).set(former, change.what);
  if (change.what !== "removed") return;
  const known = act.removals ?? { path, first: index, last: index, count: 0 };
  act.removals = {
    path: commonPath(known.path, path),
    first: Math.min(known.first, index),
    last: Math.max(known.last, index),
    count: known.count + 1,
  };
}

/** @type {(act: Act, record: LogRecord) => void} */
function extend(act, record) {
  const time = Date.parse(record.time);
  act.before = Math.min(act.before, record.gap_from ?? record.index - 1);
  act.last = Math.max(act.last, record.index);
  [act.beganMs, act.endedMs] = [Math.min(act.beganMs, time), Math.max(act.endedMs, time)];
  for (const change of changesOf(record)) addChange(act, change, record.index);
}

/** @type {(record: LogRecord) => Act} */
const emptyAct = (record) => ({
  node: record.node,
  before: Infinity,
  last: 0,
  beganMs: Infinity,
  endedMs: -Infinity,
  lead: undefined,
  counts: new Map(),
  directory: "",
  scope: "",
  edited: new Map(),
  removals: null,
  isAlone: standsAlone(record),
});

/**
 * Edits of other nodes may lie within an act, but a gap ends it.
 * @type {(record: LogRecord) => (act: Act) => boolean}
 */
const isNeighbourOf = (record) => (act) => act.node === record.node || act.node === 0;

/**
 * `acts` are newest first, and `record` is older than all their records.
 * @type {(acts: Act[], record: LogRecord) => void}
 */
export function addOlder(acts, record) {
  const neighbour = acts.findLast(isNeighbourOf(record));
  const act = neighbour && belongsTo(neighbour, record) ? neighbour : emptyAct(record);
  if (act !== neighbour) acts.push(act);
  extend(act, record);
}

/** @type {(acts: Act[], record: LogRecord) => void} */
export function addNewer(acts, record) {
  const neighbour = acts.find(isNeighbourOf(record));
  const act = neighbour && belongsTo(neighbour, record) ? neighbour : emptyAct(record);
  if (act === neighbour) acts.splice(acts.indexOf(act), 1);
  else neighbour?.edited.clear();
  acts.unshift(act);
  extend(act, record);
}
)asset"};

}  // namespace lockstep::detail::page
