// The script that lists what needs a person, with the commands that help.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset attention_script{
    "/page-attention.js",
    R"asset(import { badge, button, byId, command, element, note, redraw, visible } from "./page-dom.js";
import { askToSettle } from "./page-edits.js";
import { mayEdit } from "./page-requests.js";
import { capitalised, grouped, rawPath, shellWord } from "./page-text.js";

/** @import { Conflict, Named, Problem, Status } from "./page-requests.js" */

/** How many paths of each kind are shown. */
const PATHS_MAX = 5;

/** @type {Record<string, string>} */
const ADVICE_FOR_STATE = {
  root_missing: "Mount the directory again. The node resumes by itself.",
  disk_full: "Make room on the disk. The node resumes by itself.",
  disk_failing: "Check the disk, or replace it.",
  too_many_open_files: "Raise the limit: ulimit -n, or LimitNOFILE with systemd.",
};

/** @type {(kind: string, subject: string, why: string, ...commands: HTMLElement[]) => HTMLElement} */
function row(kind, subject, why, ...commands) {
  const text = element("p", {}, visible(subject || "The directory", "name"), visible(capitalised(why)));
  return element("li", {}, badge("warn", kind), element("div", {}, text, ...commands));
}

/** @type {(item: Named) => string} */
const word = (item) => shellWord(rawPath(item));

/** @type {(copy: Conflict, takesEdits: boolean) => HTMLElement} */
function conflictRow(copy, takesEdits) {
  const why = `Two nodes edited ${copy.original ?? "one file"} at once. This copy has the edit of node ${copy.node}.`;
  if (!takesEdits) return row("Conflict", copy.path, `${why} Settle it on a data member.`);
  const settle = button(
    { class: "action main", "data-key": rawPath(copy) },
    () => askToSettle(copy),
    "Choose a version",
  );
  return row(
    "Conflict",
    copy.path,
    why,
    ...(mayEdit() && copy.original ? [settle] : []),
    command(`lockstep resolve ${word(copy)} --merge`, "Merge both texts"),
    command(`lockstep resolve ${word(copy)} --keep copy`, "Keep this copy"),
    command(`lockstep resolve ${word(copy)} --keep original`, "Keep the original"),
  );
}

/** @type {(text: string) => HTMLElement} */
const warningRow = (text) => element("li", {}, badge("warn", "Warning"), visible(text));

/** @type {(held: Problem, takesEdits: boolean) => HTMLElement} */
function heldRow(held, takesEdits) {
  const operand = held.path === "" ? "" : ` ${word(held)}`;
  return row(
    "Missing",
    held.path,
    held.why,
    command(`lockstep restore-removals${operand}`, "Bring it back"),
    ...(takesEdits ? [command(`lockstep accept-removals${operand}`, "Remove everywhere")] : []),
  );
}

/** @type {(kind: string) => (item: Problem) => HTMLElement} */
const problemRow = (kind) => (item) =>
  row(kind, item.path, item.why, command(`lockstep why ${word(item)}`, "Learn more"));

/** @type {(item: Problem) => HTMLElement} */
const leftOverRow = (item) => row("Left over", item.path, item.why, command(`ls -A ${word(item)}`, "See the files"));

/**
 * @template T
 * @param {T[]} items
 * @param {number} count how many there are, also beyond `items`
 * @param {(item: T) => HTMLElement} toRow
 * @returns {HTMLElement[]}
 */
function firstRows(items, count, toRow) {
  const rows = items.slice(0, PATHS_MAX).map(toRow);
  return count > rows.length ? [...rows, note(`And ${grouped(count - rows.length)} more of this kind`)] : rows;
}

/** @type {(status: Status) => HTMLElement[]} */
function nodeRows(status) {
  const rows = status.members
    .filter((member) => member.voter && !member.counts)
    .map(({ id }) =>
      row(
        "No vote",
        `Node ${id}`,
        "Its state was lost, or restored from a backup.",
        command(`lockstep member promote ${id}`, status.kind === "data" ? "Give its vote back" : "On a data member"),
      ),
    );
  const advice = ADVICE_FOR_STATE[status.state];
  if (advice) rows.unshift(row("Paused", `Node ${status.id} waits for ${status.waiting_for}`, advice));
  if (status.ignore_error) rows.push(row("Ignore rules", ".lockstepignore", status.ignore_error));
  return rows;
}

/**
 * `conflicts` are all conflict copies, or null without a session. The status has only those of the last day.
 * @type {(status: Status, conflicts: Conflict[] | null) => void}
 */
export function showAttention(status, conflicts) {
  const { held, unwritable, counters, left_over: leftOver } = status;
  const skipped = status.skipped.filter((item) => !held.some((one) => one.path === item.path));
  const skippedCount = counters.skipped_files - (status.skipped.length - skipped.length);
  const takesEdits = status.kind === "data";
  const copies = conflicts ?? status.conflict_copies;
  const rows = [
    ...nodeRows(status),
    ...firstRows(status.damaged, counters.damaged_files, problemRow("Damaged")),
    ...firstRows(held, held.length, (one) => heldRow(one, takesEdits)),
    ...firstRows(unwritable, counters.unwritable_files, problemRow("Unwritable")),
    ...firstRows(copies, conflicts?.length ?? counters.conflict_copies, (one) => conflictRow(one, takesEdits)),
    ...firstRows(skipped, skippedCount, problemRow("Skipped")),
    ...firstRows(leftOver, counters.left_over, leftOverRow),
    ...firstRows(status.warnings, status.warnings.length, warningRow),
  ];
  showRows(rows);
}

export const hideAttention = () => showRows([]);

/** @type {(rows: HTMLElement[]) => void} */
function showRows(rows) {
  redraw("attention", rows);
  for (const id of ["attention-section", "to-attention"]) byId(id).hidden = rows.length === 0;
}
)asset"};

}  // namespace lockstep::detail::page
