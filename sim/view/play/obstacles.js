// Finds out what keeps a node from voting, and a cluster from having a majority.

/** @import { Run } from "./run.js" */

export const NO_VOTE = "does not vote";
const FOUNDING = "waits for all founders";
/** @type {Record<string, string>} */
const HOLDS_UP = { pause: "is paused", "stall-disk": "waits for its disk" };

/** Why a running node is no voter, or "".
 * @param {Run} run @param {number} id @param {number} time */
export function standingOf(run, id, time) {
  const { running, votes } = run.stateOf(id, time);
  if (!running || votes) return "";
  if (votes === 0) return NO_VOTE;
  if (run.hasFounders && time < run.founded) return FOUNDING;
  return run.hasJoined(id, time) ? "" : "waits to join";
}

/** @param {Run} run @param {number} id @param {number} time */
function obstacleOf(run, id, time) {
  if (!run.stateOf(id, time).running) return "is down";
  const fault = run.faultsAt(time).find((f) => f.nodes.includes(id) && f.name in HOLDS_UP);
  return HOLDS_UP[fault?.name ?? ""] ?? standingOf(run, id, time);
}

/** @param {Run} run @param {number[]} ids @param {number} time */
const obstaclesOf = (run, ids, time) =>
  ids.flatMap((id) => {
    const obstacle = obstacleOf(run, id, time);
    return obstacle && obstacle !== FOUNDING ? [`Node ${id} ${obstacle}.`] : [];
  });

/** Why nothing can be committed, or "" if a majority can work.
 * @param {Run} run @param {number} time */
export function whyStuck(run, time) {
  /** @param {number} a @param {number} b */
  const isLinked = (a, b) => run.cutsOf(a, b, time).length + run.cutsOf(b, a, time).length === 0;
  const voters = run.votersAt(time);
  const obstacles = obstaclesOf(run, voters, time);
  if (time < run.founded) {
    if (!run.hasFounders) return ["The cluster has not formed yet.", ...obstacles].join(" ");
    if (voters.some((a) => voters.some((b) => !isLinked(a, b)))) obstacles.push("A link is cut.");
    return [`A new cluster ${FOUNDING}: a majority is not enough.`, ...obstacles].join(" ");
  }
  const needed = Math.floor(voters.length / 2) + 1;
  const able = voters.filter((id) => !obstacleOf(run, id, time));
  if (able.some((a) => able.filter((b) => isLinked(a, b)).length >= needed)) return "";
  if (able.length >= needed) obstacles.push("Cut links keep them apart.");
  if (run.canPromote && voters.some((id) => standingOf(run, id, time) === NO_VOTE))
    obstacles.push("Promote returns its vote, but needs a leader: mend the other faults first.");
  return [`An election or a commit needs ${needed} of the ${voters.length} voters.`, ...obstacles].join(" ");
}
