// Tells the notable events of a trace in sentences.
import { numberOf } from "./flights.js";

/** @import { NodeState, Trace, TraceEvent } from "./viewer.js" */

/** @param {string} ids */
const nodesInWords = (ids) => `${ids.includes(" ") ? "nodes" : "node"} ${ids.replaceAll(" ", ", ")}`;

/** @param {TraceEvent} event @param {Partial<NodeState>} before @param {Map<string, string>} entries */
function commitSentence({ lane, state }, { role, term }, entries) {
  if (role !== "leader") return "";
  const effect = entries
    .get(`${state?.commit}:${term}`)
    ?.replace(/^nothing$/, "its term begins")
    .replace(/, \d+ bytes.*|, by node \d+$/, "");
  return `Node ${numberOf(lane)} commits entry ${state?.commit}${effect ? `: ${effect}` : ""}`;
}

/** @param {TraceEvent} call */
function callSentence({ lane, text }) {
  const [, verb, key, number, node] = /^(get|put|add) (register \d+) ?(\d*) -> \?, of (node \d+)$/.exec(text) ?? [];
  if (!verb) return `${lane.startsWith("user") ? "User on node" : "Client"} ${numberOf(lane)}: ${text}`;
  const wish = { get: `read ${key}`, put: `set ${key} to ${number}`, add: `add ${number} to ${key}` }[verb];
  return `A client asks ${node} to ${wish}`;
}

/** @param {TraceEvent} fault */
function faultSentence({ text, values: { fault, nodes, sides, ignored } = {} }) {
  if (ignored)
    return `The simulator skips “${fault}” on node ${ignored}. It damages only a minority of a formed cluster.`;
  if (sides)
    return `The network cuts ${sides
      .split(/ [|>] /)
      .map(nodesInWords)
      .join(" off from ")}${sides.includes(">") ? ", one way" : ""}`;
  if (fault === "crash" || fault === "campaign") return ""; // the node's own event follows
  if (fault === "stall-disk") return `The disk of node ${nodes} stops answering`;
  if (fault === "full") return `The disk of node ${nodes} is full`;
  if (fault === "wipe") return `Node ${nodes} is wiped: it loses its log and its votes`;
  if (fault === "promote") return `The operator asks to give node ${nodes} a vote`;
  return `Fault: ${text.replace(/^at \S+ /, "")}`;
}

/** @param {TraceEvent} event @param {Partial<NodeState>} before */
function roleSentence({ lane, text, state: { role, term } = {} }, before) {
  const who = `Node ${numberOf(lane)}`;
  if (role === "leader") return `${who} wins the election, and leads term ${term}`;
  if (role === "candidate") return `${who} asks for votes in term ${term}`;
  if (role === "pre-candidate") return `${who} times out, and asks for pre-votes`;
  if (before.role === "leader") return `${who} steps down`;
  const hasRestarted = !before.role && before.term === term;
  if (hasRestarted && text.includes("votes for")) return `${who} reads its vote of term ${term} from its disk`;
  const deed = /(votes for|follows) node \d+/.exec(text);
  return deed ? `${who} ${deed[0]} in term ${term}` : "";
}

/** @param {TraceEvent} event @param {Partial<NodeState>} before The node's last role.
 * @param {Map<string, string>} entries */
function sentenceOf(event, before, entries) {
  const { text, lane } = event;
  const number = numberOf(lane);
  switch (event.kind) {
    case "start":
    case "install":
      return `Node ${number} ${text}`;
    case "crash":
      return `Node ${number} ${text.includes("power") ? "loses power" : "crashes"}`;
    case "role":
      return roleSentence(event, before);
    case "commit":
      return commitSentence(event, before, entries);
    case "report":
      return text.includes(" leads the cluster ") ? "" : `Node ${number}: ${text.split(". ")[0]}`;
    case "call":
      return callSentence(event);
    case "done":
      return lane.startsWith("user") && text !== "done" ? `The edit on node ${number} fails` : "";
    case "fault":
      return faultSentence(event);
    case "mend":
    case "violation":
      return text.charAt(0).toUpperCase() + text.slice(1);
    default:
      return "";
  }
}

/** @param {Trace} trace @param {Map<string, string>} entries What each entry does, by "index:term". */
export function narrate(trace, entries) {
  /** @type {Map<string, Partial<NodeState> | undefined>} */
  const roles = new Map();
  return trace.events.flatMap((event) => {
    const says = sentenceOf(event, roles.get(event.lane) ?? {}, entries);
    if (event.kind === "role") roles.set(event.lane, event.state);
    if (event.kind === "start") roles.set(event.lane, { term: roles.get(event.lane)?.term });
    return says ? [{ at: event.t, kind: event.kind, says }] : [];
  });
}
