// The script that makes elements. It is the only one that puts text on the page.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset dom_script{"/page-dom.js", R"asset(import { escaped, INVISIBLE } from "./page-text.js";

/** @typedef {"good" | "busy" | "warn" | "bad" | "unknown"} Tone */

const TOAST_MS = 4000;
let toastTimer = 0;

/** @type {(id: string) => HTMLElement} */
export function byId(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no element ${id}`);
  return found;
}

/**
 * Makes an element. Strings become text, never markup.
 * @type {(tag: string, attributes: Record<string, string>, ...children: (Node | string)[]) => HTMLElement}
 */
export function element(tag, attributes, ...children) {
  const made = document.createElement(tag);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children.filter((child) => child !== ""));
  return made;
}

/**
 * `data-key` must determine what `act` does, because redraw() keeps a button that looks the same.
 * @type {(attributes: {"data-key": string} & Record<string, string>, act: () => void,
 *   ...children: (Node | string)[]) => HTMLElement}
 */
export function button(attributes, act, ...children) {
  const made = element("button", { type: "button", ...attributes }, ...children);
  // The second click of a double click may land on a button that the first one has brought up.
  made.addEventListener("click", (event) => event.detail > 1 || act());
  return made;
}

/** @type {(symbol: string) => Element} */
export function icon(symbol) {
  const svg = "http://www.w3.org/2000/svg";
  const made = document.createElementNS(svg, "svg");
  made.setAttribute("class", "icon");
  made.setAttribute("aria-hidden", "true");
  made.appendChild(document.createElementNS(svg, "use")).setAttribute("href", `#icon-${symbol}`);
  return made;
}

/** @type {(tone: Tone, symbol?: string) => HTMLElement} */
export const disc = (tone, symbol = tone) => element("span", { class: "disc", "data-tone": tone }, icon(symbol));

/** @type {(tone: Tone, text: string) => HTMLElement} */
export const badge = (tone, text) => element("span", { class: "badge", "data-tone": tone }, text);

/** @type {(text: string) => HTMLElement} */
export const note = (text) => element("li", { class: "note" }, visible(text));

/**
 * Shows text that a user chose. Invisible characters become escapes, and its direction does not affect its neighbours.
 * @type {(text: string, className?: string) => HTMLElement}
 */
export function visible(text, className = "") {
  const parts = text
    .split(INVISIBLE)
    .map((part, at) => (at % 2 === 0 ? part : element("span", { class: "escape" }, escaped(part))));
  return element("bdi", { class: className, dir: "ltr" }, ...parts);
}

/**
 * Replaces the children of an element. Those that have not changed stay, and so do the selection and the focus.
 * @type {(id: string, children: (Node | string)[]) => void}
 */
export function redraw(id, children) {
  const parent = byId(id);
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  children.forEach((child, at) => {
    const wanted = typeof child === "string" ? new Text(child) : child;
    const shown = parent.childNodes[at];
    if (!shown) parent.append(wanted);
    else if (!shown.isEqualNode(wanted)) shown.replaceWith(wanted);
  });
  while (parent.childNodes.length > children.length) parent.lastChild?.remove();
  if (!focused || focused.isConnected) return;
  const buttons = [...parent.querySelectorAll("button")];
  buttons.find((one) => one.dataset.key === focused.getAttribute("data-key"))?.focus({ preventScroll: true });
}

/** @type {(text: string) => void} */
export function toast(text) {
  redraw("toast", [visible(text)]);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => redraw("toast", []), TOAST_MS);
}

/** @type {(code: HTMLElement) => Promise<void>} */
async function copy(code) {
  try {
    await navigator.clipboard.writeText(code.textContent ?? "");
    toast("Copied");
  } catch {
    // Browsers give the clipboard only to loopback addresses and to HTTPS.
    getSelection()?.selectAllChildren(code);
    toast("The command is selected: copy it");
  }
}

/**
 * A shell command with a button that copies it.
 * @type {(text: string, purpose?: string) => HTMLElement}
 */
export function command(text, purpose = "") {
  const code = element("code", {}, text);
  const attributes = { class: "tool", "data-key": text, title: "Copy", "aria-label": `Copy ${text}` };
  const box = element(
    "div",
    {},
    code,
    button(attributes, () => copy(code), icon("copy")),
  );
  return element("div", { class: "command" }, purpose && element("small", {}, purpose), box);
}
)asset"};

}  // namespace lockstep::detail::page
