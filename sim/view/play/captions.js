// Reads the captions of a scenario: comments such as "# say 3.5s Node 2 has won", also if they are typed loosely.
import { clockText } from "./dom.js";
import { parseTime } from "./scenario.js";

const COMMENT = /^[^#]*#+\s*say(?![a-z]):?\s*(.*)/i;
const TIMED = /^(?:at\s+)?([\d.]+)\s*([num]?s|m|h)?:?\s+(\S.*)/i;

/** Captions of the same time are joined. `mistakes` names each line that cannot be shown.
 * @param {string} text @param {{begin: number, end: number}} trace */
export function captionsOf(text, { begin, end }) {
  /** @type {Map<number, string>} */
  const byTime = new Map();
  const mistakes = [];
  for (const [i, line] of text.split("\n").entries()) {
    const rest = COMMENT.exec(line)?.[1];
    if (rest === undefined) continue;
    const [, number, unit = "s", says] = TIMED.exec(rest) ?? [];
    const at = Math.max(parseTime(number + unit.toLowerCase()), begin);
    const lost = `The caption in line ${i + 1} is not shown`;
    if (Number.isNaN(at)) mistakes.push(`${lost}: write it like “# say 3.5s Node 2 leads”.`);
    else if (at > end) mistakes.push(`${lost}: the run ends at ${clockText(end)}.`);
    else byTime.set(at, `${byTime.get(at) ?? ""} ${says}`.trim());
  }
  const captions = [...byTime].map(([at, says]) => ({ at, says })).sort((a, b) => a.at - b.at);
  return { captions, mistakes: mistakes.join(" ") };
}

/** @param {string} story One of the built-in stories. */
export const withoutCaptions = (story) => story.replace(/^# (say|story) .*\n?/gm, "");
