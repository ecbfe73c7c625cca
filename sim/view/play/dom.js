// Helpers of the views, which are shown again in every frame.
import { SECOND } from "./scenario.js";

const TERM_HUES = [260, 60, 160, 320, 205, 105];

/** @type {WeakMap<Element, string>} */
const shownFrom = new WeakMap();

/** Replaces the children only if `data` has changed.
 * @param {Element} parent @param {unknown} data @param {() => (Node | string)[]} children */
export function fill(parent, data, children) {
  const key = JSON.stringify(data);
  if (shownFrom.get(parent) === key) return;
  shownFrom.set(parent, key);
  parent.replaceChildren(...children());
}

/** @param {Element} parent @param {string} text */
export const setText = (parent, text) => fill(parent, text, () => [text]);

/** @param {number} time */
export const clockText = (time) => `${(time / SECOND).toFixed(3)} s`;

/** @param {number} term */
export const termStyle = (term) => `--hue: ${TERM_HUES.at((term - 1) % TERM_HUES.length)};`;
