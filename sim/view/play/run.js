// A scenario with its trace. It answers what holds at a time.
import { captionsOf } from "./captions.js";
import { Flights } from "./flights.js";
import { narrate } from "./narration.js";
import { parseTime, settingOf } from "./scenario.js";
import { lowerBound } from "./viewer.js";

/** @import { NodeState, Trace, TraceEvent } from "./viewer.js" */
/** @typedef {ReturnType<typeof faultOf>} Fault */

const idsOf = (words = "") => words.split(" ").filter(Boolean).map(Number);

/** @param {TraceEvent} event @param {number} healing */
function faultOf({ t, text, values: { fault = "", lasts = 0, nodes, sides = "", ignored } = {} }, healing) {
  const [one = [], other = []] = sides.split(/[|>]/).map((side) => idsOf(side));
  const ways = one.flatMap((a) =>
    other.flatMap((b) => (sides.includes(">") ? [`${a}>${b}`] : [`${a}>${b}`, `${b}>${a}`])),
  );
  const hit = idsOf(nodes).filter((id) => !idsOf(ignored).includes(id));
  return { name: fault, line: text, begin: t, end: Math.min(t + lasts, healing), nodes: hit, one, other, ways };
}

export class Run {
  /** @param {string} text @param {Trace} trace */
  constructor(text, trace) {
    const { scenario } = trace.head;
    this.text = text;
    this.trace = trace;
    this.seed = settingOf(scenario, "seed");
    this.workload = settingOf(scenario, "workload") || "folder";
    this.ids = Array.from({ length: Number(settingOf(scenario, "nodes")) }, (_, i) => i + 1);
    /** The time at which all faults end. */
    this.healing = parseTime(settingOf(scenario, "faulty"));
    this.hasFailed = trace.head.outcome !== "passed";
    this.faults = trace.events.filter((e) => e.kind === "fault").map((e) => faultOf(e, this.healing));
    this.flights = new Flights(trace);
    const { captions, mistakes } = captionsOf(text, trace);
    this.captions = captions;
    this.mistakes = mistakes;
    this.canPromote = ["folder", "machine"].includes(this.workload);
    const hasKeys = /^keys$/m.test(scenario);
    /** Whether the first voters are given as a list, and must all meet. */
    this.hasFounders = !hasKeys && this.workload !== "rendezvous";
    this.firstVoters = this.ids.slice(0, hasKeys ? 1 : Number(settingOf(scenario, "founders")) || undefined);
    /** The events in which a node learns who votes. */
    this.memberships = trace.events.filter((e) => e.kind === "voters");
    this.founded = trace.head.dropped ? 0 : (this.memberships[0]?.t ?? Infinity);
    this.longestTimer = trace.events.reduce((most, e) => Math.max(most, (e.state?.times_out ?? 0) - e.t), 1);
    /** What each applied entry does, by "index:term". */
    this.entries = new Map(
      trace.events
        .filter((e) => e.kind === "apply")
        .map((e) => [`${e.values?.index}:${e.values?.term}`, e.text.replace(/^.*?: | \([\d.]+\)$/g, "")]),
    );
    this.sentences = narrate(trace, this.entries);
    /** The digests of files, in the order in which they appear. */
    this.contents = [...new Set(trace.events.flatMap((e) => e.state?.files?.match(/(?<=^\d+ )\d+/gm) ?? []))];
    /** The times at which a step ends. */
    this.steps = [
      ...[...this.sentences, ...this.captions].map(({ at }) => at),
      ...trace.events.filter((e) => ["log", "durable", "commit", "files"].includes(e.kind)).map((e) => e.t),
      ...this.flights.all.filter((f) => !f.isRoutine).map((f) => Math.round((f.begin + f.end) / 2)),
    ].sort((a, b) => a - b);
  }

  /** At a missed expectation, just before the violation, at the first caption, or at the first election. */
  get opening() {
    const { events, end, begin, head } = this.trace;
    // A missed expectation is reported only at the end of the run.
    const missed = parseTime(/^(?:expected|required) at (\S+):/.exec(head.text)?.[1]);
    if (missed >= 0) return Math.min(missed, this.healing);
    if (this.hasFailed) return Math.min(events.at(-2)?.t ?? begin, end - 1);
    return this.captions[0]?.at ?? events.find((e) => e.kind === "role")?.t ?? begin;
  }

  /** @param {number} id @param {number} time @returns {NodeState} */
  stateOf(id, time) {
    const lane = this.trace.laneByName.get(`node${id}`);
    const isOnStandby = !this.trace.head.dropped && time < (lane?.states[1]?.at ?? 0);
    return lane && !isOnStandby ? this.trace.stateAt(lane, time).state : { running: false };
  }

  /** The state of the node when it last ran.
   * @param {number} id @param {number} time */
  lastStateOf(id, time) {
    const states = this.trace.laneByName.get(`node${id}`)?.states ?? [];
    let i = lowerBound(states, time + 1, (s) => s.at) - 1;
    while (i > 0 && !states[i]?.state.running) --i;
    return states[i]?.state;
  }

  /** As the node with the most committed entries knows them. A rendezvous numbers its cards by machine, and not by id.
   * @param {number} time */
  votersAt(time) {
    const [newest] = this.ids
      .map((id) => this.lastStateOf(id, time))
      .filter((state) => state?.voters)
      .sort((a, b) => (b?.commit ?? 0) - (a?.commit ?? 0));
    return newest && this.workload !== "rendezvous" ? idsOf(newest.voters) : this.firstVoters;
  }

  /** Whether the node has known its cluster, and was not wiped since.
   * @param {number} id @param {number} time */
  hasJoined(id, time) {
    const wipes = this.faults.filter((f) => f.name === "wipe" && f.nodes.includes(id) && f.begin <= time);
    if (wipes.length === 0 && this.trace.head.dropped) return true;
    return this.memberships.some((e) => e.lane === `node${id}` && e.t <= time && wipes.every((f) => f.begin < e.t));
  }

  /** @param {number} time */
  faultsAt(time) {
    return this.faults.filter((f) => f.begin <= time && time < f.end);
  }

  /** The cuts that block one direction of a link. The end of any cut opens its links, even if an older cut goes on.
   * @param {number} from @param {number} to @param {number} time */
  cutsOf(from, to, time) {
    const cuts = this.faults.filter((f) => f.begin <= time && f.ways.includes(`${from}>${to}`));
    const opened = cuts.reduce((last, f) => (f.end <= time ? Math.max(last, f.end) : last), -1);
    return cuts.filter((f) => f.begin > opened && time < f.end);
  }

  /** Whether the events up to `time` are those of `older`. The lines of faults do not count, since mending changes them.
   * @param {Run} older @param {number} time */
  hasPastOf(older, time) {
    const traces = [older.trace, this.trace];
    const from = Math.max(...traces.map(({ head, begin }) => (head.dropped ? begin + 1 : 0)));
    const [before = [], now = []] = traces.map(({ events }) =>
      events.filter((e) => from <= e.t && e.t <= time && !["fault", "violation"].includes(e.kind)),
    );
    return before.every(({ t, lane, text }, i) => now[i]?.t === t && now[i].lane === lane && now[i].text === text);
  }
}
