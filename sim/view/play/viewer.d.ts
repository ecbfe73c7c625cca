// The types of viewer.js, which the server joins from the scripts of the trace viewer. Times are in nanoseconds.

export interface NodeState {
  running: boolean;
  role?: string;
  term?: number;
  last?: number;
  durable?: number;
  commit?: number;
  log?: string;
  files?: string;
  file_count?: number;
  voters?: string;
  votes?: number;
  times_out?: number;
}
export interface TraceEvent {
  id: number;
  t: number;
  lane: string;
  kind: string;
  text: string;
  values?: Partial<
    Record<"type" | "fault" | "nodes" | "sides" | "ignored", string> & Record<"to" | "lasts" | "index" | "term", number>
  >;
  state?: Partial<NodeState>;
}
export interface Lane {
  name: string;
  states: { at: number; state: NodeState }[];
  roles: { begin: number; end: number; role: string; term: number }[];
}
export class Trace {
  constructor(text: string);
  head: Record<"scenario" | "outcome" | "checker" | "text", string> & { hash?: string; dropped: number };
  events: TraceEvent[];
  messages: { send: number; receive: number; type: string; begin: number; end: number }[];
  nodes: Lane[];
  laneByName: Map<string, Lane>;
  begin: number;
  end: number;
  violation: number;
  placeOf(id: number): number;
  stateAt(lane: Lane, time: number): { state: NodeState };
  pastOf(place: number): object;
  storyOf(place: number, length: number): number[];
}
export class Filter {
  constructor(trace: Trace);
}
export interface Model {
  trace: Trace;
  filter: Filter;
  selected: number;
  past: object | null;
  story: number[];
  instant: number;
}
export class Diagram {
  constructor(
    canvas: HTMLElement,
    model: Model,
    events: Record<"select" | "hover" | "moved" | "viewChanged", (value: number) => void>,
  );
  view: { t0: number; t1: number };
  show(t0: number, t1: number): void;
  zoom(factor: number, around: number): void;
  layOut(): void;
  redraw(): void;
  readColors(): void;
}
export class Details {
  constructor(into: HTMLElement, model: Model, select: (place: number) => void);
  show(): void;
}
export const NONE: number;
export function byId(id: "seek" | "file-name" | "line" | "text" | "speed" | "branch"): HTMLInputElement;
export function byId(id: string): HTMLElement;
export function element(tag: string, attributes?: object, ...children: (Node | string)[]): HTMLElement;
export function lowerBound<T>(list: T[], value: number, key: (item: T) => number): number;
