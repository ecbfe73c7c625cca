// Opens the first run, and shows all views again whenever the session changes.
import { Branches } from "./branches.js";
import { Causes } from "./causes.js";
import { connectControls } from "./controls.js";
import { setText } from "./dom.js";
import { connectEditor, showEditor } from "./editor.js";
import { showGuide, showSentences } from "./guide.js";
import { showLogs } from "./logs.js";
import { Ring } from "./ring.js";
import { Run } from "./run.js";
import { fetchStart, fetchTrace } from "./server.js";
import { Session } from "./session.js";
import { loadTimeline, showTime } from "./timeline.js";
import { byId, element } from "./viewer.js";

const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const { dataset } = document.documentElement;

class Screen {
  /** @type {Run | undefined} */
  #loaded;

  /** @param {Session} session @param {Record<string, string[]>} events Examples, by workload. */
  constructor(session, events) {
    this.events = events;
    this.session = session;
    this.ring = new Ring(session);
    this.causes = new Causes(session.player);
    byId("theme").onclick = () => this.#setTheme(dataset.theme !== "dark");
    prefersDark.onchange = () => this.#setTheme(prefersDark.matches);
  }

  show() {
    const { player, notice } = this.session;
    if (this.#loaded !== player.run) this.#load(player.run);
    this.ring.show();
    this.causes.show(player.time);
    showLogs(player.run, player.time);
    showTime(player.time);
    showGuide(player);
    showSentences(player);
    showEditor(this.session, this.events[player.run.workload] ?? []);
    setText(byId("play"), player.isPlaying ? "Pause" : "Play");
    setText(
      byId("verdict"),
      player.isWaiting ? "Running…" : player.run.hasFailed ? "✗ A check fails" : "✓ All checks pass",
    );
    setText(byId("notice-text"), notice.says);
    byId("notice").hidden = !notice.says;
    byId("notice").classList.toggle("bad", notice.isBad);
    document.body.ariaBusy = String(player.isWaiting);
  }

  /** @param {Run} run */
  #load(run) {
    const { branches, branch } = this.session;
    const { hash, dropped } = run.trace.head;
    this.#loaded = run;
    this.ring.load();
    this.causes.load(run.trace);
    loadTimeline(run);
    byId("branch").replaceChildren(
      ...[...branches.all]
        .sort((a, b) => a.number - b.number)
        .map(({ number, name }) => element("option", { value: number }, `${number}: ${name}`)),
    );
    byId("branch").value = String(branch.number);
    byId("verdict").classList.toggle("bad", run.hasFailed);
    setText(byId("hash"), `seed ${run.seed}${hash ? `, trace ${hash}` : ""}`);
    setText(
      byId("dropped"),
      dropped ? `This run is long. Its first ${dropped} events, and their faults, are not shown.` : "",
    );
  }

  /** @param {boolean} isDark */
  #setTheme(isDark) {
    dataset.theme = isDark ? "dark" : "light";
    this.causes.diagram.readColors();
  }
}

async function openPlayground() {
  const start = await fetchStart();
  const branches = new Branches();
  const stored = branches.all.at(-1);
  const branch = stored ?? branches.make("first run", start.opening);
  const run = new Run(branch.text, await fetchTrace(branch.text));
  document.body.classList.remove("loading");
  const session = new Session(branches, branch, run, start.stories, () => screen.show());
  const screen = new Screen(session, start.events);
  connectEditor(session);
  connectControls(session, start);
  addEventListener("pagehide", () => branches.store());
  if (stored) session.player.seek(stored.time);
  else session.begin();
}

dataset.theme = prefersDark.matches ? "dark" : "light";
// A new server on the same port has another token.
addEventListener("hashchange", () => location.reload());
openPlayground().catch((/** @type {Error} */ error) => {
  document.body.ariaBusy = "false";
  byId("guide").className = "bad";
  setText(byId("caption"), `Not run: ${error.message}.`);
});
