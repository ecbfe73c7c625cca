// The scenario's text, and the field for one more event.
import { fill } from "./dom.js";
import { byId, element } from "./viewer.js";

/** @import { Session } from "./session.js" */

/** @param {Session} session */
export function connectEditor(session) {
  byId("text").oninput = () => session.setDraft(byId("text").value);
  byId("discard").onclick = () => session.setDraft(session.player.run.text);
  byId("run-text").onclick = () => session.runText();
  byId("other").onsubmit = (event) => {
    event.preventDefault();
    session.add(byId("line").value.trim());
  };
}

/** @param {string} example */
function choose(example) {
  byId("line").value = example;
  byId("line").focus();
}

/** @param {Session} session @param {string[]} examples The events that the run takes. */
export function showEditor({ text, branch, player }, examples) {
  if (byId("text").value !== text) byId("text").value = text;
  byId("text").readOnly = player.isWaiting;
  byId("discard").hidden = branch.draft === undefined;
  fill(byId("examples"), examples, () => examples.map((e) => element("button", { onclick: () => choose(e) }, e)));
}
