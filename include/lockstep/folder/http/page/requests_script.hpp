// The script that keeps the session and sends requests, with the types of the answers.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset requests_script{"/page-requests.js", R"asset(/**
 * The answers of the node, as far as the page reads them. See docs/http_api.md.
 * @typedef {{path: string, path_base64?: string}} Named
 * @typedef {{id: number, address: string, machine: string, reachable: boolean, synced: number, kind: string}} Peer
 * @typedef {{id: number, address: string, voter: boolean, counts: boolean, joining: boolean, leaving: boolean,
 *   kind: string}} Member
 * @typedef {Named & {what: string, bytes: number, done: number, arrived: number, rate: number,
 *   left_ms: number | null}} Transfer
 * @typedef {{what: string, bytes: number | null, done: number, rate: number, left_ms: number | null}} Work
 * @typedef {{name: string, node: number, fence: number, waiters: number}} HeldLock
 * @typedef {Named & {why: string}} Problem
 * @typedef {Named & {node: number, original?: string, original_base64?: string}} Conflict
 * @typedef {{id: number, kind: string, state: string, waiting_for: string, leader: number, commit: number,
 *   applied: number, preferred_leader: number,
 *   synced: number, files: number, bytes: number, encrypted: boolean, may_fail: number, peers: Peer[],
 *   members: Member[], transfers: Transfer[], held: Problem[], skipped: Problem[], unwritable: Problem[],
 *   conflict_copies: Conflict[], left_over: Problem[], ignore_error: string, warnings: string[], machine: string,
 *   locks: HeldLock[], damaged: Problem[], progress: Work[], unsent: Problem[],
 *   counters: {damaged_files: number, skipped_files: number, unsent_files: number,
 *     unwritable_files: number, conflict_copies: number, left_over: number}}} Status
 * @typedef {{tone: import("./page-dom.js").Tone, text: string}} NodeLine
 * @typedef {{in_sync: boolean, headline: string, detail: string, catching_up: boolean, offline: boolean,
 *   nodes: Record<string, NodeLine>, notes: string[], status: Status}} Overview
 * @typedef {Named & {what: string, type: string, old_path?: string, old_path_base64?: string,
 *   conflict_of?: string}} Change
 * @typedef {{index: number, time: string, node: number, gap_from?: number, changes: Change[]}} LogRecord
 * @typedef {{oldest: number, directory: string}} Extent
 * @typedef {Named & {type: string, size: number, mtime_ns: number}} Entry
 */

const ANSWER_MS = 5000;
const SESSION_KEY = "lockstep-session";
const MAY_EDIT_KEY = "lockstep-may-edit";

/** An answer of the node with another status than 200. */
export class Refusal extends Error {}

export class NotFound extends Refusal {}

/** A session ends when its node stops. */
export class SessionEnded extends Refusal {}

/** @type {(error: unknown) => string} */
export const reasonOf = (error) => (error instanceof Refusal ? error.message : "the node does not answer");

/** @type {(ms: number) => Promise<void>} */
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @type {(ticket: string) => Promise<{session: string, may_edit: boolean}>} */
const trade = async (ticket) =>
  (await send("/page-session", { method: "POST", headers: { Authorization: `Bearer ${ticket}` } })).json();

/** Trades a ticket in the address for a session of this tab. The node's token serves as a session that only reads. */
export async function beginSession() {
  const [, kind, secret] = /^#(ticket|token)=(\w+)$/.exec(location.hash) ?? [];
  if (!secret) return;
  history.replaceState(null, "", location.pathname);
  const granted = kind === "ticket" ? await trade(secret) : { session: secret, may_edit: false };
  sessionStorage.setItem(SESSION_KEY, granted.session);
  sessionStorage.setItem(MAY_EDIT_KEY, `${granted.may_edit}`);
}

/** @type {() => boolean} */
export const mayEdit = () => sessionStorage.getItem(MAY_EDIT_KEY) === "true";

/** @type {() => boolean} */
export const hasSession = () => sessionStorage.getItem(SESSION_KEY) !== null;

/** @type {(target: string, options: RequestInit) => Promise<Response>} */
async function send(target, options) {
  const answer = await fetch(target, { cache: "no-store", ...options });
  if (answer.ok) return answer;
  if (answer.status === 401) throw new SessionEnded("the session of this tab has ended");
  const { error } = await answer.json();
  throw answer.status === 404 ? new NotFound(error) : new Refusal(error);
}

const sessionHeaders = () => ({ Authorization: `Bearer ${sessionStorage.getItem(SESSION_KEY)}` });

/** @type {(target: string, signal?: AbortSignal) => Promise<Response>} */
export const getInSession = (target, signal) => send(target, { signal, headers: sessionHeaders() });

/**
 * Only the node of an open cluster answers this without a session.
 * @type {() => Promise<Overview>}
 */
export const getOverview = async () => (await getInSession("/overview", AbortSignal.timeout(ANSWER_MS))).json();

/** @type {(target: string) => Promise<Response>} */
export const postInSession = (target) => send(target, { method: "POST", headers: sessionHeaders() });

/**
 * Yields the lines of an answer as they arrive. Leaving the loop ends the request.
 * @type {(target: string, signal: AbortSignal) => AsyncGenerator<string>}
 */
export async function* linesOf(target, signal) {
  const reader = (await getInSession(target, signal)).body?.pipeThrough(new TextDecoderStream()).getReader();
  if (!reader) return;
  try {
    let begun = "";
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      const lines = piece.value.split("\n");
      lines[0] = begun + lines[0];
      begun = lines.pop() ?? "";
      yield* lines;
    }
  } finally {
    await reader.cancel();
  }
}

/**
 * Reads an answer with one object a line, and stops after `max` objects.
 * @template T
 * @param {string} target
 * @param {number} max
 * @param {AbortSignal} signal
 * @returns {Promise<T[]>}
 */
export async function objectsOf(target, max, signal) {
  const objects = [];
  for await (const line of linesOf(target, signal)) {
    objects.push(JSON.parse(line));
    if (objects.length === max) break;
  }
  return objects;
}
)asset"};

}  // namespace lockstep::detail::page
