// The card of one node: its role, its files, and the buttons that break and mend it.
import { fill, setText, termStyle } from "./dom.js";
import { NO_VOTE, standingOf } from "./obstacles.js";
import { SECOND, UNTIL_MENDED, unusedName } from "./scenario.js";
import { byId, element } from "./viewer.js";

/** @import { Fault } from "./run.js" */
/** @import { Session } from "./session.js" */
/** While `faults` has any, the button reads `undo` and mends them.
 * @typedef {{label: string, help: string, line: string, undo?: string, faults?: Fault[], isIdle?: boolean,
 *   isHidden?: boolean}} Action */

const SAVED_BYTES = 100;
/** The golden angle keeps the colours of successive contents apart. */
const HUE_STEP = 137.5;
/** @type {Record<string, string>} */
const TROUBLES = { "stall-disk": "disk stalled", full: "disk full", wipe: "wiped", crash: "", cut: "" };

/** @param {string} line "size digest path"
 * @param {string[]} contents */
function fileRow(line, contents) {
  const [size, digest = "", ...words] = line.split(" ");
  const path = words.join(" ");
  const content = size === "0" ? "empty" : Number(digest).toString(16).slice(-4);
  return element(
    "li",
    { title: `${path}: ${size} bytes. Equal contents have equal labels.` },
    element("span", {}, path),
    element("code", { style: `--hue: ${contents.indexOf(digest) * HUE_STEP}` }, content),
  );
}

export class Card {
  #role = element("span", { className: "node-role" });
  #term = element("span", { className: "term" });
  #troubles = element("p", { className: "troubles" });
  #timer = element("p", {
    className: "timer",
    title: "When this timer ends, the node asks for votes. The leader's messages restart it.",
  });
  #files = element("ul", { className: "files" });

  /** @param {Session} session @param {number} id */
  constructor(session, id) {
    this.session = session;
    this.id = id;
    this.buttons = this.#actions().map((_, i) => element("button", { onclick: session.inTurn(() => this.#press(i)) }));
    this.root = element(
      "article",
      { id: `node${id}`, ariaLabel: `Node ${id}` },
      element("h2", {}, `Node ${id}`, this.#role, this.#term),
      this.#troubles,
      this.#timer,
      this.#files,
      element("div", { className: "actions" }, ...this.buttons.slice(0, 4)),
      element("div", { className: "actions" }, ...this.buttons.slice(4)),
    );
  }

  show() {
    const { run, time } = this.session.player;
    const {
      running,
      votes,
      role = votes === undefined ? "starting" : "follower",
      term = 0,
      files = "",
      file_count: count = 0,
    } = run.stateOf(this.id, time);
    const faults = this.#faults();
    const hasNoPower = faults.some((f) => f.line.includes(" power "));
    this.root.dataset.role = running ? role : "down";
    setText(this.#role, running ? role : hasNoPower ? "no power" : "down");
    setText(this.#term, term ? `term ${term}` : "");
    this.#term.style.cssText = termStyle(term);
    const troubles = new Set([standingOf(run, this.id, time), ...faults.map((f) => TROUBLES[f.name] ?? f.name)]);
    setText(this.#troubles, [...troubles].filter(Boolean).join(", "));
    this.#showTimer();
    fill(this.#files, [files, count, run.trace.head.hash], () => {
      const rows = files
        .split("\n")
        .filter(Boolean)
        .map((line) => fileRow(line, run.contents));
      const rest = element("li", { className: "quiet" }, count ? `and ${count - rows.length} more` : "no files");
      return count > 0 && count === rows.length ? rows : [...rows, rest];
    });
    for (const [i, { label, help, undo, faults: present, isIdle, isHidden }] of this.#actions().entries()) {
      const button = this.buttons[i];
      if (!button) continue;
      const mends = Boolean(present?.length);
      setText(button, (mends && undo) || label);
      button.hidden = Boolean(isHidden);
      button.title = mends ? "End this fault" : help;
      button.classList.toggle("mends", mends);
      button.toggleAttribute("disabled", !this.session.canAct || (!mends && Boolean(isIdle)));
    }
  }

  #showTimer() {
    const { run, time } = this.session.player;
    const { role, votes, times_out: end } = run.stateOf(this.id, time);
    const runs = end && votes && role !== "leader";
    const left = runs ? Math.max(end - time, 0) : 0;
    setText(this.#timer, runs ? `election timer ${(left / SECOND).toFixed(2)} s` : "");
    this.#timer.style.cssText = `--left: ${(100 * left) / run.longestTimer}%`;
  }

  #faults() {
    const { run, time } = this.session.player;
    return run.faultsAt(time).filter((f) => f.nodes.includes(this.id));
  }

  /** @returns {Action[]} */
  #actions() {
    const { id } = this;
    const { run, time } = this.session.player;
    const isDown = !run.stateOf(id, time).running;
    /** @param {string} word */
    const having = (word) => this.#faults().filter((f) => f.line.includes(` ${word} `));
    const cuts = run.ids.filter((other) => other !== id).map((other) => run.cutsOf(id, other, time));
    return [
      run.workload === "folder"
        ? {
            label: "Save file",
            help: "A user saves a new version of the file on this machine",
            line: "edit",
            isIdle: isDown && having("power").length > 0,
          }
        : {
            label: "Propose",
            help: "A client sends a command",
            line: "propose",
            isIdle: isDown || run.workload === "rendezvous",
          },
      {
        label: "Crash",
        help: "Kill the process. Unsynced writes survive.",
        line: `crash ${id} process down ${UNTIL_MENDED}`,
        undo: "Restart",
        faults: isDown ? having("process") : [],
        isIdle: isDown,
      },
      {
        label: "Power off",
        help: "Pull the plug. Unsynced writes may be lost or torn.",
        line: `crash ${id} power down ${UNTIL_MENDED}`,
        undo: "Power on",
        faults: isDown ? having("power") : [],
        isIdle: isDown,
      },
      {
        label: "Promote",
        help: "Ask the leader to give this node a vote",
        line: `promote ${id}`,
        isHidden: !run.canPromote || standingOf(run, id, time) !== NO_VOTE,
      },
      {
        label: "Isolate",
        help: "Cut all links of this node",
        line: `cut ${id} | others for ${UNTIL_MENDED}`,
        undo: "Rejoin",
        faults: cuts.every((some) => some.length > 0) ? cuts.flat() : [],
        isIdle: cuts.length === 0,
      },
      {
        label: "Stall disk",
        help: "The disk stops answering",
        line: `stall-disk ${id} for ${UNTIL_MENDED}`,
        undo: "Unstall",
        faults: having("stall-disk"),
      },
      {
        label: "Fill disk",
        help: "The disk has no room left",
        line: `full ${id} by 0 for ${UNTIL_MENDED}`,
        undo: "Free disk",
        faults: having("full"),
        isIdle: run.workload === "rendezvous",
      },
      {
        label: "Wipe",
        help: "The node restarts without its log and its votes",
        line: `wipe ${id} for 0.5s`,
        isIdle: isDown || ["consensus", "groups"].includes(run.workload),
      },
    ];
  }

  /** @param {number} button */
  async #press(button) {
    const { session, id } = this;
    const { line = "", faults = [], isIdle } = this.#actions()[button] ?? {};
    if (faults[0]?.name === "cut") await this.#rejoin();
    else if (faults.length > 0) await session.mend(faults);
    else if (isIdle) return;
    else if (line === "edit") await this.#saveFile();
    else if (line === "propose") await session.add(`propose ${id} ${unusedName(session.text, "o")}`);
    else await session.add(line);
  }

  /** Nodes that were isolated by a cut of their own stay so, unless no other peer is left. */
  #rejoin() {
    const { run, time } = this.session.player;
    const peers = run.ids.filter((id) => id !== this.id);
    const isolated = run.faultsAt(time).flatMap(({ one, other }) => {
      const [few, many] = one.length <= other.length ? [one, other] : [other, one];
      return many.length === peers.length ? few : [];
    });
    const free = peers.filter((id) => !isolated.includes(id));
    return this.session.connect(this.id, free.length > 0 ? free : peers);
  }

  async #saveFile() {
    const { session, id } = this;
    const name = byId("file-name").value.trim();
    if (!/^[^\s#/]+$/.test(name)) session.tell("Give the file a name without blanks, # and /.", true);
    else await session.add(`edit ${id} ${unusedName(session.text, "n")} write ${name} ${SAVED_BYTES} synced`);
  }
}
