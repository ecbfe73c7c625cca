// The script that shows whether all is in sync, the nodes and the transfers.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset status_script{
    "/page-status.js", R"asset(import { badge, byId, disc, element, note, redraw, visible } from "./page-dom.js";
import { capitalised, counted, grouped, sizeText, timeLeftText, timeText } from "./page-text.js";

/** @import { Tone } from "./page-dom.js" */
/** @import { HeldLock, NodeLine, Overview, Problem, Status, Transfer, Work } from "./page-requests.js" */

const TRANSFERS_MAX = 8;
const LOCKS_MAX = 20;

/** @type {(tone: Tone, headline: string, detail: string) => void} */
function showVerdict(tone, headline, detail) {
  byId("verdict").dataset.tone = tone;
  redraw("mark", [disc(tone)]);
  redraw("headline", [headline]);
  redraw("detail", [visible(detail)]);
  document.title = `${headline} · Lockstep`;
}

/** @type {(overview: Overview) => Tone} */
function toneOfCluster({ headline, offline, nodes, status }) {
  if (headline === "In sync") return "good";
  if (offline) return "warn";
  if (status.leader === 0 || status.waiting_for !== "") return "bad";
  const isStuck = status.held.length + status.unwritable.length + status.skipped.length + status.damaged.length > 0;
  const others = status.peers.filter((peer) => peer.kind !== "reader");
  const othersWork = others.every((peer) => ["good", "busy"].includes(nodes[peer.id]?.tone ?? ""));
  return othersWork && !isStuck ? "busy" : "warn";
}

/** @type {(status: Status) => HTMLElement[]} */
function figures(status) {
  const mayFail = status.may_fail > 0 ? counted(status.may_fail, "failed node") : "No failure";
  return Object.entries({
    Files: grouped(status.files),
    Size: sizeText(status.bytes),
    Tolerates: mayFail,
    Links: status.encrypted ? "Encrypted" : "Not encrypted",
  }).map(([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value)));
}

/** @type {(status: Status, id: number) => HTMLElement[]} */
function roles(status, id) {
  const member = status.members.find((one) => one.id === id);
  const withData = member?.voter === false ? "Learner" : "Follower";
  const name = member && member.kind !== "data" ? capitalised(member.kind) : withData;
  const role = id === status.leader ? badge("busy", "Leader") : badge("unknown", name);
  if (member?.joining) return [role, badge("busy", "Joining")];
  if (member?.leaving) return [role, badge("warn", "Leaving")];
  return id === status.preferred_leader ? [role, badge("unknown", "Preferred")] : [role];
}

/** @type {(status: Status, synced: number) => string} */
function lagText(status, synced) {
  if (synced === 0) return "Lag unknown";
  return synced >= status.commit ? "No lag" : `${counted(status.commit - synced, "change")} behind`;
}

/** @type {(status: Status, id: number, line: NodeLine | null) => HTMLElement} */
function nodeCard(status, id, line) {
  const peer = status.peers.find((one) => one.id === id);
  const address = (peer ?? status.members.find((one) => one.id === id))?.address ?? "";
  const tone = line?.tone ?? "unknown";
  const words = capitalised(line?.text.replace(` (${address})`, "") ?? "unknown");
  const lag = line === null || peer?.reachable === false ? "" : lagText(status, (peer ?? status).synced);
  const { machine } = peer ?? status;
  const aside = [machine && `Node ${id}`, peer ? "" : "this node"].filter(Boolean).join(" · ");
  const who = [element("h3", {}, visible(machine || `Node ${id}`)), element("small", {}, aside)];
  return element(
    "li",
    { class: "card", "data-tone": tone },
    element("div", { class: "who" }, ...who, ...(line === null ? [] : roles(status, id))),
    element("p", { class: "how" }, disc(tone), visible(words)),
    element("small", { class: "facts" }, visible(address), element("span", {}, lag)),
  );
}

/** @type {(transfer: Transfer) => HTMLElement} */
function transferRow({ path, what, bytes, done, arrived, rate, left_ms: leftMs }) {
  const progress = what === "reading" || what === "writing" ? done : arrived;
  const name = path || "Name not known yet";
  const amount = `${progress === 0 ? "" : `${sizeText(progress)} of `}${sizeText(bytes)}`;
  return element(
    "li",
    {},
    visible(name, "name"),
    badge("busy", capitalised(what)),
    element("progress", { max: `${bytes}`, value: `${progress}`, "aria-label": name }),
    element(
      "p",
      {},
      element("span", { class: "size" }, amount),
      element("span", { class: "size" }, leftMs === null ? "" : `${sizeText(rate)}/s · ${timeLeftText(leftMs)} left`),
    ),
  );
}

/** @type {(work: Work, transfers: Transfer[]) => HTMLElement[]} */
const workRows = ({ bytes, ...work }, transfers) =>
  bytes === null || transfers.some((one) => one.bytes === bytes)
    ? []
    : [transferRow({ ...work, path: "All files", bytes, arrived: work.done })];

/** @type {(edit: Problem) => HTMLElement} */
const unsentRow = ({ path, why }) =>
  element("li", {}, visible(path, "name"), badge("warn", "Unsent"), element("p", {}, capitalised(why)));

/** @type {(status: Status | null) => void} */
function showTransfers(status) {
  const transfers = status?.transfers ?? [];
  const movingFirst = [...transfers].sort((a, b) => Math.sign(b.rate) - Math.sign(a.rate));
  const rows = movingFirst.slice(0, TRANSFERS_MAX).map(transferRow);
  if (transfers.length > rows.length) rows.push(note(`And ${grouped(transfers.length - rows.length)} more`));
  const unsent = (status?.unsent ?? []).slice(0, TRANSFERS_MAX).map(unsentRow);
  const unnamed = (status?.counters.unsent_files ?? 0) - unsent.length;
  if (unnamed > 0) unsent.push(note(`And ${grouped(unnamed)} more`));
  rows.unshift(...(status?.progress ?? []).flatMap((work) => workRows(work, transfers)), ...unsent);
  redraw("transfers", rows);
  byId("transfers-section").hidden = rows.length === 0;
}

/** @type {(lock: HeldLock) => HTMLElement} */
function lockRow({ name, node, fence, waiters }) {
  const facts = element("span", { class: "size" }, `Fence ${fence} · ${counted(waiters, "waiter")}`);
  return element("li", {}, visible(name, "name"), badge("busy", `Held on node ${node}`), element("p", {}, facts));
}

/** @type {(locks: HeldLock[]) => void} */
function showLocks(locks) {
  const rows = locks.slice(0, LOCKS_MAX).map(lockRow);
  if (locks.length > rows.length) rows.push(note(`And ${grouped(locks.length - rows.length)} more`));
  redraw("locks", rows);
  byId("locks-section").hidden = rows.length === 0;
}

/** @type {(overview: Overview) => void} */
export function showStatus(overview) {
  const { headline, detail, nodes, status } = overview;
  showVerdict(toneOfCluster(overview), headline, capitalised(detail));
  redraw("figures", figures(status));
  redraw(
    "nodes",
    Object.entries(nodes).map(([id, line]) => nodeCard(status, Number(id), line)),
  );
  redraw("node-notes", [overview.notes.join(" · ")]);
  byId("nodes-section").hidden = false;
  showTransfers(status);
  showLocks(status.locks);
}

export function showLocked() {
  showVerdict("unknown", "Not logged in", "The status names files, so the node shows it only after a login.");
  withdrawFigures();
  byId("nodes-section").hidden = true;
}

function withdrawFigures() {
  redraw("figures", []);
  redraw("node-notes", []);
  showTransfers(null);
  showLocks([]);
}

/**
 * Withdraws everything that the last answer said about the state of the cluster.
 * @type {(last: Overview | null, since: Date) => void}
 */
export function showAbsence(last, since) {
  const advice = "This page keeps trying. After a restart, a node without --admin needs “lockstep page” again.";
  showVerdict(
    "unknown",
    `${last ? `Node ${last.status.id}` : "The node"} does not answer`,
    `Since ${timeText(since)}. ${advice}`,
  );
  withdrawFigures();
  if (last)
    redraw(
      "nodes",
      Object.keys(last.nodes).map((id) => nodeCard(last.status, Number(id), null)),
    );
}
)asset"};

}  // namespace lockstep::detail::page
