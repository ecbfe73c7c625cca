// The script that downloads a version, and that asks before it restores a file or settles a conflict.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset edits_script{
    "/page-edits.js", R"asset(import { button, byId, element, icon, redraw, toast, visible } from "./page-dom.js";
import { getInSession, NotFound, postInSession, Refusal, reasonOf } from "./page-requests.js";
import { capitalised, nameOf, pathText, percentEncoded, rawPath, sizeText, timeText } from "./page-text.js";

/** @import { Conflict, Entry } from "./page-requests.js" */
/** @import { RawPath } from "./page-text.js" */
/**
 * @typedef {{label: string, path: RawPath, at: string, entry: Entry | null}} Version
 * @typedef {{label: string, target: string, success: string}} Choice
 * @typedef {{title: string, path: RawPath, versions: Version[], effect: string, choices: Choice[]}} Question
 */

/** A download passes through the browser's memory, because a link cannot send the session. */
const DOWNLOAD_BYTES_MAX = 1024 ** 3;
const DOWNLOAD_START_MS = 60_000;

const dialog = /** @type {HTMLDialogElement} */ (byId("question"));
/** A question is being prepared, or its answer is being carried out. */
let isBusy = false;

/** @type {(tone: string, text: string) => void} */
function showOutcome(tone, text) {
  byId("outcome").dataset.tone = tone;
  redraw("outcome", text === "" ? [] : text.split("\n").map((line) => element("p", {}, visible(line))));
}

/** @type {(text: string) => void} */
const complain = (text) => (dialog.open ? showOutcome("bad", text) : toast(text));

/**
 * `at` is an index or a time, or empty for now.
 * @type {(path: RawPath, at: string, size: number) => Promise<void>}
 */
export async function download(path, at, size) {
  if (size > DOWNLOAD_BYTES_MAX) return complain("This file is too large for the page. Use “lockstep cat”.");
  try {
    const answer = await getInSession(`/file?path=${percentEncoded(path)}&at=${at}`);
    const address = URL.createObjectURL(await answer.blob());
    element("a", { href: address, download: pathText(nameOf(path)) }).click();
    setTimeout(() => URL.revokeObjectURL(address), DOWNLOAD_START_MS);
  } catch (error) {
    complain(capitalised(reasonOf(error)));
  }
}

/** @type {(at: string) => Promise<string>} */
const indexAt = async (at) => (await getInSession(`/tree?depth=0&at=${at}`)).headers.get("Lockstep-Index") ?? "";

/** @type {(label: string, path: RawPath, at: string) => Promise<Version>} */
async function version(label, path, at) {
  try {
    const answer = await getInSession(`/tree?path=${percentEncoded(path)}&at=${at}&depth=0`);
    return { label, path, at, entry: await answer.json() };
  } catch (error) {
    if (error instanceof NotFound) return { label, path, at, entry: null };
    throw error;
  }
}

/** @type {(entry: Entry | null) => string} */
function facts(entry) {
  if (!entry) return "Does not exist";
  if (entry.type !== "file") return entry.type === "directory" ? "A directory, with all that is in it" : "A link";
  return `${sizeText(entry.size)} · modified ${timeText(new Date(entry.mtime_ns / 1e6))}`;
}

/** @type {(version: Version) => HTMLElement} */
function versionRow({ label, path, at, entry }) {
  const attributes = {
    class: "tool",
    "data-key": `${at} ${path}`,
    title: "Download",
    "aria-label": `Download: ${label}`,
  };
  return element(
    "li",
    { class: "row" },
    icon(!entry ? "removed" : entry.type === "symlink" ? "moved" : entry.type),
    element("span", { class: "what" }, visible(label, "name"), element("small", {}, facts(entry))),
    entry?.type === "file" ? button(attributes, () => download(path, at, entry.size), icon("download")) : "",
  );
}

/** @type {(choices: Choice[]) => void} */
function offer(choices) {
  const label = choices.length > 0 ? "Cancel" : "Close";
  const close = button({ class: "action", "data-key": "close", autofocus: "" }, () => dialog.close(), label);
  const others = choices.map((one) =>
    button({ class: "action main", "data-key": one.target }, () => carryOut(one), one.label),
  );
  byId("choices").replaceChildren(close, ...others);
  close.focus();
}

/** @type {(choice: Choice) => Promise<void>} */
async function carryOut({ target, success }) {
  if (isBusy) return;
  isBusy = true;
  offer([]);
  showOutcome("busy", "Working. This goes on if you close the page.");
  try {
    const { remark } = await (await postInSession(target)).json();
    if (remark === "") {
      dialog.close();
      return toast(success);
    }
    showOutcome("warn", remark);
  } catch (error) {
    showOutcome(
      "bad",
      error instanceof Refusal ? error.message : "The node has not answered. It may have made the edit.",
    );
  } finally {
    isBusy = false;
    dispatchEvent(new Event("edited"));
  }
  if (!dialog.open) dialog.showModal();
}

/**
 * `prepare` gets the present index. The node refuses the edit if its files change after that.
 * @type {(prepare: (seen: string) => Promise<Question>) => Promise<void>}
 */
async function ask(prepare) {
  if (isBusy) return toast("The node is still working on your last request.");
  isBusy = true;
  try {
    const { title, path, versions, effect, choices } = await prepare(await indexAt(""));
    redraw("question-title", [title]);
    redraw("subject", [visible(pathText(path), "name")]);
    redraw("versions", versions.map(versionRow));
    redraw("effect", [effect]);
    showOutcome("unknown", "");
    offer(choices);
    dialog.showModal();
  } catch (error) {
    toast(capitalised(reasonOf(error)));
  }
  isBusy = false;
}

/** @type {(path: RawPath, moment: string) => Promise<void>} */
export const askToRestore = (path, moment) =>
  ask(async (seen) => {
    const at = await indexAt(moment);
    const [past, present] = await Promise.all([
      version(`This version, of index ${at}`, path, at),
      version("Now", path, seen),
    ]);
    if (JSON.stringify(past.entry) === JSON.stringify(present.entry)) throw new Refusal("this is the present version");
    const effect = present.entry
      ? "This version replaces the present one on every node. The present one stays in the history."
      : "The file comes back on every node.";
    const target = `/page-restore?path=${percentEncoded(path)}&at=${at}&seen=${seen}`;
    const choices = [{ label: "Restore", target, success: `Restored ${pathText(path)}` }];
    return { title: "Restore this file?", path, versions: [past, present], effect, choices };
  });

/** @type {(conflict: Conflict) => Promise<void>} */
export const askToSettle = (conflict) =>
  ask(async (seen) => {
    const path = rawPath({ path: conflict.original ?? "", path_base64: conflict.original_base64 });
    const [original, copy] = await Promise.all([
      version("The original", path, seen),
      version(`The copy, from node ${conflict.node}`, rawPath(conflict), seen),
    ]);
    if (!copy.entry) throw new Refusal("this conflict is settled already");
    /** @type {(keep: string) => string} */
    const targetFor = (keep) => `/page-resolve?path=${percentEncoded(copy.path)}&keep=${keep}&seen=${seen}`;
    const choices = (original.entry ? ["original", "copy"] : ["copy"]).map((keep) => ({
      label: `Keep the ${keep}`,
      target: targetFor(keep),
      success: `Kept the ${keep} of ${pathText(path)}`,
    }));
    let effect = "The version that you keep has this name on every node. The other one stays in the history.";
    if (original.entry?.type === "file" && copy.entry.type === "file") {
      choices.push({ label: "Merge both", target: targetFor("merged"), success: `Merged ${pathText(path)}` });
      effect += " Two texts can be merged, unless their changes overlap.";
    }
    return { title: "Which version do you keep?", path, versions: [original, copy], effect, choices };
  });
)asset"};

}  // namespace lockstep::detail::page
