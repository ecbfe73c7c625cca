// Turns a person's actions into scenarios, and has them run. A scenario that is refused changes nothing.
import { withoutCaptions } from "./captions.js";
import { clockText } from "./dom.js";
import { Player } from "./player.js";
import { Run } from "./run.js";
import {
  pinned,
  SECOND,
  timeText,
  UNTIL_MENDED,
  withDuration,
  withLine,
  withLinksLasting,
  withoutLinesAfter,
  withSetting,
} from "./scenario.js";
import { fetchTrace } from "./server.js";

/** @import { Branch, Branches } from "./branches.js" */

const EXTENSION = 60 * SECOND;
const MENDABLE = ["crash", "cut", "stall-disk", "full"];

export class Session {
  /** A line about the last action. */
  notice = { says: "", isBad: false };
  #requests = 0;
  /** The action that runs, and those that wait for it.
   * @type {Set<() => unknown>} */
  #clicks = new Set();

  /** @param {Branches} branches @param {Branch} branch @param {Run} run @param {string[]} stories
   * @param {() => void} changed */
  constructor(branches, branch, run, stories, changed) {
    this.stories = stories;
    this.branches = branches;
    this.branch = branch;
    this.player = new Player(run, () => {
      this.branch.time = this.player.time;
      this.branch.reached = Math.max(this.branch.reached, this.player.time);
      changed();
    });
    branches.enter(branch);
  }

  /** An action comes just after the cursor, because a tie could reorder the events that were shown. */
  get actionTime() {
    return this.player.time + 1;
  }

  /** The scenario as the person sees it. Actions build on it. */
  get text() {
    return this.branch.draft ?? this.player.run.text;
  }

  /** @param {string} typed */
  setDraft(typed) {
    this.branch.draft = typed === this.player.run.text ? undefined : typed;
    this.player.changed();
  }

  get canAct() {
    const { run } = this.player;
    return this.actionTime < run.healing && !(run.hasFailed && this.actionTime > run.trace.end);
  }

  /** @param {string} says */
  tell(says, isBad = false) {
    this.notice = { says, isBad };
    this.player.changed();
  }

  /** Makes a click handler that waits for the runs of earlier clicks. An action that already waits or runs counts once.
   * @param {() => unknown} action */
  inTurn(action) {
    return async () => {
      const isFirst = this.#clicks.size === 0;
      this.#clicks.add(action);
      if (!isFirst) return;
      for (const next of this.#clicks) {
        await next();
        this.#clicks.delete(next);
      }
    };
  }

  /** Shows the opening of the present run. */
  begin() {
    const { run } = this.player;
    const waits = run.hasFailed || run.captions.length > 0 || matchMedia("(prefers-reduced-motion)").matches;
    this.player.seek(run.opening, !waits);
    if (run.mistakes) this.tell(run.mistakes, true);
  }

  /** @param {string} name @param {string} text */
  async open(name, text) {
    if (await this.#switchTo(this.branches.make(name, text))) this.begin();
  }

  async runText() {
    if (await this.#loadEdited(this.branches.make("edited scenario", this.text.replace(/\n?$/, "\n")))) this.begin();
  }

  /** @param {Branch} branch */
  async resume(branch) {
    if (await this.#switchTo(branch)) this.player.seek(branch.time);
  }

  /** @param {string} event A scenario's line. Without a time, it happens now. */
  add(event) {
    return this.#act(event.replace(/ (for|down) \S+$/, ""), (text) =>
      withLine(text, /^(at\s|#)/i.test(event) ? event : `at ${timeText(this.actionTime)} ${event}`),
    );
  }

  /** @param {import("./run.js").Fault[]} faults @param {(a: number, b: number) => boolean} isMended Selects links. */
  mend(faults, isMended = () => true) {
    return this.#act("mend", (text) => {
      const mended = faults.reduce(
        (all, f) => withLinksLasting(all, f, timeText(this.actionTime - f.begin), isMended),
        text,
      );
      if (mended === text)
        this.tell("This fault has a cue, or its line was edited. Change it in the scenario below.", true);
      return mended;
    });
  }

  /** Mends the links between a node and these peers, and no others.
   * @param {number} id @param {number[]} peers */
  connect(id, peers) {
    const { run, time } = this.player;
    const cuts = new Set(peers.flatMap((peer) => [...run.cutsOf(id, peer, time), ...run.cutsOf(peer, id, time)]));
    return this.mend([...cuts], (a, b) => (a === id && peers.includes(b)) || (b === id && peers.includes(a)));
  }

  /** Drops the later lines, and the later ends of the present faults. */
  dropFuture() {
    const { run, time } = this.player;
    const present = run.faultsAt(time).filter((f) => MENDABLE.includes(f.name));
    return this.#act("future dropped", (text) => {
      const dropped = present.reduce(
        (all, f) => withDuration(all, f.line, UNTIL_MENDED),
        withoutLinesAfter(text, time),
      );
      if (dropped === text) this.tell("Nothing is planned after this moment.");
      else this.branch.reached = run.trace.end; // the dropped lines stay in the old branch
      return dropped;
    });
  }

  async extend() {
    const { run, time, isWaiting } = this.player;
    if (isWaiting) return;
    const text = withSetting(this.#pinned(), "faulty", timeText(run.healing + EXTENSION));
    await this.#change({ ...this.branch, text, draft: undefined }, Math.min(time, run.healing - 1));
  }

  /** An action leaves a built-in story, whose captions would become untrue. A person's own captions stay. */
  #pinned() {
    return pinned(this.stories.includes(this.text) ? withoutCaptions(this.text) : this.text, this.player.run.seed);
  }

  /** @param {string} name @param {(text: string) => string} edit */
  async #act(name, edit) {
    const { run, time, isWaiting } = this.player;
    if (isWaiting) return;
    if (!this.canAct) return this.tell("The time for actions is over. Go back, or extend the run.", true);
    const before = this.#pinned();
    const text = edit(before);
    if (text === before) return;
    const forks = time < this.branch.reached || before !== run.text || run.hasFailed;
    await this.#change(
      forks ? this.branches.make(`${name} at ${clockText(time)}`, text) : { ...this.branch, text, draft: undefined },
      this.actionTime,
    );
  }

  /** @param {Branch} branch @param {number} time The events before it should stay as they are. */
  async #change(branch, time) {
    const older = this.player.run;
    const { number } = this.branch;
    if (!(await this.#loadEdited(branch))) return;
    const { run, isPlaying } = this.player;
    this.player.seek(time, isPlaying);
    const wasSkipped = run.trace.events.some((e) => e.t === time && e.values?.ignored);
    if (run.mistakes) this.tell(run.mistakes, true);
    else if (!run.hasPastOf(older, time - 1))
      this.tell("This has changed the past too: the earlier events differ.", true);
    else if (wasSkipped) this.tell("Nothing happens: the simulator damages only a minority of a formed cluster.", true);
    else if (branch.number !== number)
      this.tell(`This starts branch ${branch.number}. The menu “Branch” leads back to branch ${number}.`);
  }

  /** @param {Branch} branch Its text contains the draft. */
  async #loadEdited(branch) {
    const edited = this.branch;
    if (!(await this.#load(branch))) return false;
    edited.draft = undefined;
    return true;
  }

  /** @param {Branch} branch */
  async #switchTo(branch) {
    const { draft, number } = this.branch;
    if (!(await this.#load(branch))) return false;
    if (draft) this.notice = { says: `The text that you typed stays in branch ${number}.`, isBad: false };
    return true;
  }

  /** Returns whether `branch` has become the current one.
   * @param {Branch} branch */
  async #load(branch) {
    const request = ++this.#requests;
    this.player.isWaiting = true;
    this.tell("");
    const trace = await fetchTrace(branch.text).catch((/** @type {Error} */ error) => error);
    if (request !== this.#requests) return false;
    this.player.isWaiting = false;
    if (trace instanceof Error) {
      const line = branch.text.split("\n")[Number(/^line (\d+)/.exec(trace.message)?.[1]) - 1];
      this.tell(`Not run${line ? ` (${line})` : ""}: ${trace.message}. The last good run stays.`, true);
      return false;
    }
    this.player.run = new Run(branch.text, trace);
    this.branch = branch;
    this.branches.enter(branch);
    return true;
  }
}
