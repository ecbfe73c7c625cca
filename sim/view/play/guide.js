// Shows the caption or hint above the nodes, and the list of past events.
import { clockText, fill, setText } from "./dom.js";
import { NO_VOTE, standingOf, whyStuck } from "./obstacles.js";
import { byId, element, lowerBound } from "./viewer.js";

/** @import { Player } from "./player.js" */

const SENTENCES_SHOWN_MAX = 30;

/** @param {Player} player */
function hintOf({ run, time, isPlaying }) {
  const leaders = run.ids.filter((id) => run.stateOf(id, time).role === "leader");
  const next = isPlaying ? "" : " Press Play to see what happens next.";
  if (time >= run.healing)
    return "Healing: all faults end, and the final checks run. To break more, go back or extend the run.";
  const stuck = whyStuck(run, time);
  if (stuck) return stuck + next;
  if (leaders.length === 0)
    return `There is no leader. A voter whose election timer ends asks the others for votes.${next}`;
  if (leaders.length > 1)
    return `Nodes ${leaders.join(" and ")} each believe that they lead. The higher term wins.${next}`;
  const wiped = run.votersAt(time).find((id) => standingOf(run, id, time) === NO_VOTE);
  if (wiped && run.canPromote)
    return `Node ${leaders[0]} leads. Node ${wiped} ${NO_VOTE}, since it may have forgotten a vote. Promote returns it safely.${next}`;
  const idea =
    run.faultsAt(time).length > 0
      ? "A red button mends its fault. Drag the timeline to go back and try another."
      : `${run.workload === "folder" ? "Save a file on any node, crash" : "Crash"} the leader, or cut a link with ✂.`;
  return `Node ${leaders[0]} leads. ${idea}${next}`;
}

/** @param {Player} player */
export function showGuide(player) {
  const { run, time, isPlaying } = player;
  const { outcome, checker, text } = run.trace.head;
  const told = run.captions.filter(({ at }) => at <= time);
  const isOver = told.length === run.captions.length;
  const caption = isOver && told.at(-1)?.at !== time ? undefined : told.at(-1);
  const failure = `This run fails at ${clockText(run.trace.end)} (${outcome}): ${checker ? `[${checker}] ` : ""}${text}`;
  setText(byId("caption"), run.hasFailed ? failure : (caption?.says ?? hintOf(player)));
  setText(byId("chapter"), caption ? `${told.length} of ${run.captions.length}` : "");
  setText(byId("continue"), isPlaying ? "Pause" : isOver ? "Your turn" : "Continue");
  byId("guide").className = run.hasFailed ? "bad" : "";
  byId("continue").hidden = !caption;
  byId("to-causes").hidden = !run.hasFailed;
}

/** @param {Player} player */
export function showSentences(player) {
  const { sentences } = player.run;
  const end = lowerBound(sentences, player.time + 1, ({ at }) => at);
  const shown = sentences.slice(Math.max(0, end - SENTENCES_SHOWN_MAX), end).reverse();
  fill(byId("sentences"), shown, () =>
    shown.map(({ at, kind, says }) =>
      element(
        "li",
        { className: `is-${kind}`, title: "Go back to this moment", onclick: () => player.seek(at) },
        element("time", {}, clockText(at)),
        says,
      ),
    ),
  );
}
