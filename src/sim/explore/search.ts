// The main loop of the exhaustive search (a model checker). It visits every reachable state of a small
// cluster, and checks safety and liveness in each. The search is breadth first, so the first violation that
// it finds has the shortest counterexample.

import { Cluster } from "./cluster.js";
import { type Event, visitNext } from "./events.js";
import type { Bounds, State } from "./layout.js";
import { NEVER } from "./machine.js";
import { Promises } from "./promises.js";
import { Recovery, recover } from "./recovery.js";
import { Seen } from "./seen.js";

/** A state that violates an invariant. */
export interface Found {
  readonly problem: string;
  /** The events that produced the initial state of the search. */
  readonly before: readonly Event[];
  readonly events: readonly Event[];
}

export interface Result {
  readonly states: number;
  readonly depth: number;
  /** There are no further states within the bounds. */
  readonly isComplete: boolean;
  readonly found: Found | undefined;
  readonly shortcuts: Cluster["steps"]["shortcuts"];
}

export interface Limits {
  readonly statesMax: number;
  /** By `performance.now()`. */
  readonly endsAtMs: number;
}

/** Records the path to each state: its predecessor, and which of that one's successors it is. */
class Paths {
  private readonly before: number[] = [];
  private readonly ordinal: number[] = [];

  add(before: number, ordinal: number): number {
    this.ordinal.push(ordinal);
    return this.before.push(before) - 1;
  }

  /** Repeats the events that lead to a state. */
  events(cluster: Cluster, root: State, to: number): Event[] {
    const ordinals: number[] = [];
    for (let at = to; this.before[at] >= 0; at = this.before[at]) ordinals.unshift(this.ordinal[at]);
    let state = root;
    return ordinals.map((ordinal) => {
      const all: [State, Event][] = [];
      visitNext(cluster, state, (next, event) => all.push([next, event]));
      const [next, event] = all[ordinal];
      state = next;
      return event;
    });
  }
}

/** The first state, and what has led to it. */
function rootOf(cluster: Cluster): readonly [State, readonly Event[]] {
  const events: Event[] = [];
  const beginning = cluster.beginning();
  const onAct = (place: number, [, input]: readonly [number, Event["input"]]): void => {
    events.push({ id: cluster.ids[place], input, failsAt: NEVER, isDuplicate: false, part: undefined });
  };
  const root = cluster.bounds.isOld === true ? recover(cluster, beginning, onAct).state : beginning;
  cluster.oldCopies = cluster.all(root).map(({ machine }) => machine.log.content);
  return [root, events];
}

export function search(bounds: Bounds, { statesMax, endsAtMs }: Limits): Result {
  const cluster = new Cluster(bounds);
  const [root, before] = rootOf(cluster);
  const promises = new Promises(cluster);
  const recovery = new Recovery(cluster);
  const seen = new Seen();
  const paths = new Paths();
  const hash = new Uint32Array(2);
  let level: [State, number][] = [[root, paths.add(-1, 0)]];
  let broken: [problem: string, way: number] | undefined;
  for (let depth = 0; ; depth++) {
    const next: [State, number][] = [];
    const isLate = (): boolean => seen.count > statesMax || performance.now() > endsAtMs;
    for (const [state, way] of level) {
      let ordinal = -1;
      visitNext(cluster, state, (successor) => {
        ordinal++;
        if (broken !== undefined) return;
        const problemOfStep = cluster.broken;
        cluster.hash(successor, hash);
        if (!seen.add(hash[0], hash[1]) && problemOfStep === undefined) return;
        const to = paths.add(way, ordinal);
        const problem = problemOfStep ?? promises.problemOf(successor) ?? recovery.problemOf(successor);
        if (problem === undefined) next.push([successor, to]);
        else broken = [problem, to];
      });
      if (broken !== undefined || isLate()) break;
    }
    const found = broken && { problem: broken[0], before, events: paths.events(cluster, root, broken[1]) };
    const isComplete = next.length === 0 && broken === undefined;
    if (broken !== undefined || isComplete || isLate())
      return { states: seen.count, depth, isComplete, found, shortcuts: cluster.steps.shortcuts };
    level = next;
  }
}
