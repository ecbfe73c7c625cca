// Connects the buttons and keys outside the ring to a session.
import { SECOND, settingOf, withSetting } from "./scenario.js";
import { byId, element } from "./viewer.js";

/** @import { Session } from "./session.js" */

const SAVED_NAME = "play.scenario";

/** @param {Session} session */
async function save(session) {
  if (session.branch.draft !== undefined) await session.runText();
  const refusal = session.branch.draft === undefined ? "" : `${session.notice.says} `;
  const { text, trace } = session.player.run;
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  element("a", { href, download: SAVED_NAME }).click();
  URL.revokeObjectURL(href);
  const hash = trace.head.hash ? `, with trace ${trace.head.hash}` : "";
  session.tell(
    `${refusal}Saved. This command repeats the run${hash}: lockstep-sim --scenario ${SAVED_NAME}`,
    Boolean(refusal),
  );
}

/** @param {Session} session @param {KeyboardEvent} event */
function pressKey(session, event) {
  const { player } = session;
  const { target, key } = event;
  if (!(target instanceof Element) || event.ctrlKey || event.metaKey || event.altKey) return;
  if (target.matches("input[type=text], textarea, select") || (key === " " && target.matches("button, summary")))
    return;
  /** @param {1 | -1} direction */
  const move = (direction) => (event.shiftKey ? player.seek(player.time + direction * SECOND) : player.step(direction));
  if (key === " ") player.toggle();
  else if (key === "ArrowLeft") move(-1);
  else if (key === "ArrowRight") move(1);
  else if (key === "Escape") session.tell("");
  else return;
  event.preventDefault();
}

/** @param {Session} session @param {{blank: string, stories: string[]}} start */
export function connectControls(session, { blank, stories }) {
  const { player } = session;
  /** @param {string} name @param {string} text */
  const opener = (name, text) => element("button", { onclick: () => session.open(name, text) }, name);
  byId("stories").append(...stories.map((text) => opener(settingOf(text, "# story"), text)));
  byId("new").append(...["3", "5"].map((count) => opener(`${count} nodes`, withSetting(blank, "nodes", count))));
  byId("play").onclick = () => player.toggle();
  byId("continue").onclick = () => player.toggle();
  byId("back").onclick = () => player.step(-1);
  byId("forward").onclick = () => player.step(1);
  byId("seek").oninput = () => player.seek(Number(byId("seek").value));
  byId("speed").onchange = () => {
    player.speed = Number(byId("speed").value);
  };
  byId("branch").onchange = () => {
    const chosen = session.branches.all.find(({ number }) => String(number) === byId("branch").value);
    byId("branch").value = String(session.branch.number); // until the chosen one has run
    if (chosen) session.resume(chosen);
  };
  byId("extend").onclick = () => session.extend();
  byId("drop").onclick = () => session.dropFuture();
  byId("save").onclick = () => save(session);
  byId("dismiss").onclick = () => session.tell("");
  document.addEventListener("keydown", (event) => pressKey(session, event));
  // After a click with the mouse, the space bar pauses, and does not repeat the click.
  document.addEventListener("click", ({ target, detail }) => {
    if (detail > 0 && target instanceof HTMLButtonElement) target.blur();
  });
}
