// Reads and changes the text of a scenario (docs/formats/scenario.md). Only the server judges whether it is valid.

export const SECOND = 1e9;
/** The duration of a fault that lasts until it is mended. */
export const UNTIL_MENDED = "1h";

/** @type {Record<string, number>} */
const UNITS = { ns: 1, us: 1e3, ms: 1e6, s: SECOND, m: 60 * SECOND, h: 3600 * SECOND };

/** Nanoseconds, or NaN. */
export function parseTime(word = "") {
  const [, number, unit = ""] = /^([\d.]+)([a-z]+)$/.exec(word) ?? [];
  return Math.round(Number(number) * (UNITS[unit] ?? Number.NaN));
}

/** @param {number} time */
export const timeText = (time) => `${(time / SECOND).toFixed(9).replace(/\.?0+$/, "")}s`;

/** @param {string} line */
const wordsOf = (line) => line.replace(/#.*/, "").trim().split(/\s+/);

/** @param {string} text @param {(words: string[]) => boolean} isDropped */
const without = (text, isDropped) =>
  text
    .split("\n")
    .filter((line) => !isDropped(wordsOf(line)))
    .join("\n");

/** @param {string} text @param {string} line */
export const withLine = (text, line) => `${text.trimEnd()}\n${line}\n`;

/** @param {string} text @param {string} name */
export const settingOf = (text, name) => new RegExp(`^${name} (.*)`, "m").exec(text)?.[1] ?? "";

/** @param {string} text @param {string} name @param {string} value */
export function withSetting(text, name, value) {
  const present = new RegExp(`^[ \t]*${name}[ \t].*`, "m");
  return present.test(text) ? text.replace(present, `${name} ${value}`) : withLine(text, `${name} ${value}`);
}

/** With one seed, and without the expectations and captions that an action could make untrue.
 * @param {string} text @param {string} seed */
export function pinned(text, seed) {
  const plain = text.replace(/^# (say|story) .*\n?/gm, "").replace(/^[ \t]*seeds\b/m, "seed");
  return without(withSetting(plain, "seed", seed), (words) => /^(at \S+ )?(expect|require) /.test(words.join(" ")));
}

/** @param {string} text @param {number} time */
export const withoutLinesAfter = (text, time) => without(text, ([first, at]) => first === "at" && parseTime(at) > time);

/** Changes the duration of a fault. Its line may spell times differently from `traced`, and order nodes differently.
 * @param {string} text @param {string} traced @param {string} duration */
export function withDuration(text, traced, duration) {
  /** @param {string} line */
  const keyOf = (line) =>
    wordsOf(line)
      .map((word) => parseTime(word) || word)
      .sort()
      .join(" ");
  const lines = text.split("\n");
  const key = keyOf(traced);
  const found = lines.findIndex((line) => keyOf(line) === key);
  return lines
    .map((line, i) => (i === found ? line.replace(/\b(for|down)\s+[^\s#]+/, `$1 ${duration}`) : line))
    .join("\n");
}

/** An unused name for an edit ("n7") or an operation ("o7").
 * @param {string} text @param {"n" | "o"} letter */
export function unusedName(text, letter) {
  const used = text.matchAll(new RegExp(`(?:edit|ask|propose|read)\\s+\\d+\\s+${letter}(\\d+)`, "g"));
  return letter + ([...used].reduce((highest, found) => Math.max(highest, Number(found[1])), 0) + 1);
}

/** @param {string} text */
export const captionsOf = (text) =>
  [...text.matchAll(/^# say (\S+) (.*)/gm)]
    .map(([, at, says = ""]) => ({ at: parseTime(at), says }))
    .filter(({ at }) => at >= 0)
    .sort((a, b) => a.at - b.at);
