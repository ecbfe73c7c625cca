// Reads and changes the text of a scenario (docs/scenarios.md). Only the server judges whether it is valid.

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

/** Replaces a range of seeds by one. Expectations become comments, since an action could make them untrue.
 * @param {string} text @param {string} seed */
export const pinned = (text, seed) =>
  text
    .replace(/^[ \t]*seeds[ \t]+[\d.]+/m, `seed ${seed}`)
    .replace(/^[ \t]*(at[ \t]+\S+[ \t]+)?(expect|require)[ \t]/gm, "# $&");

/** @param {string} text @param {number} time */
export const withoutLinesAfter = (text, time) => without(text, ([first, at]) => first === "at" && parseTime(at) > time);

/** Changes the line of a fault. It may spell times differently from `traced`, and order nodes differently.
 * @param {string} text @param {string} traced @param {(line: string) => string} change */
function withChanged(text, traced, change) {
  /** @param {string} line */
  const keyOf = (line) =>
    wordsOf(line)
      .map((word) => parseTime(word) || word)
      .sort()
      .join(" ");
  const lines = text.split("\n");
  const key = keyOf(traced);
  const found = lines.findIndex((line) => keyOf(line) === key);
  return lines.map((line, i) => (i === found ? change(line) : line)).join("\n");
}

/** @param {string} text @param {string} traced @param {string} duration */
export const withDuration = (text, traced, duration) =>
  withChanged(text, traced, (line) => line.replace(/\b(for|down)\s+[^\s#]+/, `$1 ${duration}`));

/** Gives some links of a cut another duration. If it has other links, its line is split.
 * @param {string} text @param {import("./run.js").Fault} cut @param {string} duration
 * @param {(a: number, b: number) => boolean} isChosen */
export function withLinksLasting(text, { line, one, other, begin }, duration, isChosen) {
  if (one.every((a) => other.every((b) => isChosen(a, b)))) return withDuration(text, line, duration);
  const sign = line.includes(">") ? ">" : "|";
  const parts = one.flatMap((a) =>
    [true, false].flatMap((chosen) => {
      const peers = other.filter((b) => a !== b && isChosen(a, b) === chosen).join(" ");
      const lasts = chosen ? duration : wordsOf(line).at(-1);
      return peers ? [`at ${timeText(begin)} cut ${a} ${sign} ${peers} for ${lasts}`] : [];
    }),
  );
  return withChanged(text, line, (typed) => parts.join("\n") + (/\s*#.*/.exec(typed)?.[0] ?? ""));
}

/** An unused name for an edit ("n7") or an operation ("o7").
 * @param {string} text @param {"n" | "o"} letter */
export function unusedName(text, letter) {
  const used = text.matchAll(new RegExp(`(?:edit|ask|propose|read)\\s+\\d+\\s+${letter}(\\d+)`, "g"));
  return letter + ([...used].reduce((highest, found) => Math.max(highest, Number(found[1])), 0) + 1);
}
