// The two requests to `lockstep-sim play`.
import { Trace } from "./viewer.js";

/** @param {string} path @param {RequestInit} [options] */
async function ask(path, options) {
  const headers = { Authorization: `Bearer ${location.hash.slice(1)}` };
  const answer = await fetch(path, { ...options, headers }).catch(() => {
    throw new Error("`lockstep-sim play` does not answer; it may have ended");
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(text);
  return joinBytes(text);
}

/** Bytes that are not UTF-8 most likely come from an editor on Windows.
 * @param {Uint8Array} bytes */
function decoded(bytes) {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder("windows-1252").decode(bytes);
  }
}

/** The server escapes each byte of a UTF-8 character by itself.
 * @param {string} json */
function joinBytes(json) {
  return json.replace(/\\\\|(?:\\u00[89a-f][\da-f])+/g, (found) => {
    const bytes = Uint8Array.from(found.split("\\u00").slice(1), (digits) => Number.parseInt(digits, 16));
    return bytes.length > 0 ? decoded(bytes) : found;
  });
}

/** @returns {Promise<{opening: string, blank: string, stories: string[], events: Record<string, string[]>}>} */
export const fetchStart = async () => JSON.parse(await ask("/start"));

/** @param {string} body A scenario. */
export const fetchTrace = async (body) => new Trace(await ask("/run", { method: "POST", body }));
