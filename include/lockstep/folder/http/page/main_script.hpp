// The script that starts the page, and asks the node every second.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset main_script{"/page.js",
                                   R"asset(import { hideAttention, showAttention } from "./page-attention.js";
import { followChanges } from "./page-changes.js";
import { byId, command, redraw, visible } from "./page-dom.js";
import { forgetFiles, updateFiles } from "./page-files.js";
import {
  beginSession,
  getInSession,
  getOverview,
  hasSession,
  objectsOf,
  pause,
  reasonOf,
  SessionEnded,
} from "./page-requests.js";
import { showAbsence, showLocked, showStatus } from "./page-status.js";
import { capitalised } from "./page-text.js";

/** @import { Conflict, Extent, Overview } from "./page-requests.js" */

const POLL_MS = 1000;
const SETTLE_MS = 200;
const SETTLE_TRIES = 5;
const HISTORY_ANSWER_MS = 20_000;
const CONFLICTS_MAX = 1000;
/** The node reads its whole tree to list the conflicts. */
const CONFLICTS_EVERY_MS = 10_000;

/** @type {Overview | null} */
let last = null;
/** @type {Date | null} */
let absentSince = null;
/** The node has refused the overview. */
let isLocked = false;
let directory = "";
/** Why the history could not be read. */
let refusal = "";
/** @type {{copies: Conflict[], applied: number, recent: number, at: number} | null} */
let conflicts = null;

/** Asks again while edits are in transit, as `lockstep status` does. They usually arrive within a second. */
async function settledOverview() {
  let overview = await getOverview();
  for (let tries = 0; overview.catching_up && tries < SETTLE_TRIES; ++tries) {
    await pause(SETTLE_MS);
    overview = await getOverview();
  }
  return overview;
}

/** The loops call it as a task of its own, so that an error here cannot end them. */
function draw() {
  const showsHistory = hasSession() && directory !== "";
  byId("history").hidden = !showsHistory;
  byId("live").hidden = absentSince !== null;
  const isWitness = last?.status.kind === "witness";
  byId("locked").hidden = showsHistory || isWitness || absentSince !== null || (hasSession() && refusal === "");
  redraw("refusal", [visible(capitalised(refusal))]);
  if (absentSince) {
    showAbsence(last, absentSince);
    hideAttention();
  } else if (isLocked) {
    showLocked();
    hideAttention();
  } else if (last) {
    const { id, machine } = last.status;
    redraw("place", [visible([`Node ${id}`, machine, directory].filter(Boolean).join(" · "))]);
    showStatus(last);
    showAttention(last.status, hasSession() && conflicts ? conflicts.copies : null);
  }
}

/** @type {(why: SessionEnded) => void} */
function lock(why) {
  [last, absentSince, isLocked, directory] = [null, null, true, ""];
  if (hasSession()) refusal = why.message;
}

async function followStatus() {
  for (; ; await pause(POLL_MS)) {
    try {
      last = await settledOverview();
      [absentSince, isLocked] = [null, false];
    } catch (error) {
      if (error instanceof SessionEnded) lock(error);
      else absentSince ??= new Date();
    }
    queueMicrotask(draw);
  }
}

/** @type {(overview: Overview) => Promise<void>} */
async function readHistory({ status }) {
  const signal = AbortSignal.timeout(HISTORY_ANSWER_MS);
  /** @type {Extent} */
  const extent = await (await getInSession("/history", signal)).json();
  directory = extent.directory;
  updateFiles(extent, status.applied);
  const [applied, recent, at] = [status.applied, status.counters.conflict_copies, performance.now()];
  if (conflicts?.recent === recent && (conflicts.applied === applied || at - conflicts.at < CONFLICTS_EVERY_MS)) return;
  conflicts = { copies: await objectsOf("/conflicts", CONFLICTS_MAX, signal), applied, recent, at };
}

/** A loop of its own, so that a slow disk cannot delay the status. */
async function followHistory() {
  for (; ; await pause(directory === "" && refusal === "" ? SETTLE_MS : POLL_MS)) {
    if (!last || absentSince || !hasSession() || document.hidden) continue;
    await readHistory(last).catch((error) => {
      if (error instanceof SessionEnded) directory = "";
      refusal = reasonOf(error);
      conflicts = null;
    });
    queueMicrotask(draw);
  }
}

async function unlock() {
  refusal = await beginSession().then(() => "", reasonOf);
  forgetFiles();
}

addEventListener("hashchange", unlock);
addEventListener("edited", () => {
  if (conflicts) conflicts.at = -CONFLICTS_EVERY_MS;
});
redraw("unlock", [command("lockstep page")]);
unlock().then(followStatus);
followHistory();
followChanges();
)asset"};

}  // namespace lockstep::detail::page
