// The liveness check of the Raft model checker. From each state, it plays out a future without faults: no
// message is lost, members that are down start, and they campaign in turn. A leader must then be elected,
// which would fail if a member waited forever.

import type { MemberId } from "#proto";
import { backgroundActsOf, responseFor } from "./background-acts.js";
import { type Act, BEAT, type Cluster, PERSIST, START, STOP_FOR_GOOD, TIME_OUT } from "./cluster.js";
import type { State } from "./layout.js";
import { Seen } from "./seen.js";

/** More elections than it takes. */
const ROUNDS_MAX = 30;

export interface Recovered {
  readonly state: State;
  /** A leader has committed an entry of its term. */
  readonly isServing: boolean;
}

/**
 * Runs the cluster without faults until it has a leader.
 * @param onAct is called for each step
 * @param isEnough ends the run early
 */
export function recover(
  cluster: Cluster,
  state: State,
  onAct: (place: number, act: Act) => void = () => {},
  isEnough: (state: State) => boolean = () => false,
): Recovered {
  const { layout, steps, ids } = cluster;
  const next = state.slice(0, layout.network);
  const perform = (place: number, act: Act): void => {
    onAct(place, act);
    cluster.change(next, place, steps.step(next[place], act));
  };
  for (let round = 0; round < ROUNDS_MAX; round++) {
    cluster.all(next).forEach(({ isUp, machine }, place) => {
      if (!isUp && machine.rejection === "") perform(place, START);
    });
    for (let act = nextAct(cluster, next); act !== undefined; act = nextAct(cluster, next)) perform(...act);
    if (isServing(cluster, next) || isEnough(next)) return { state: next, isServing: true };
    // Each member gets two attempts in a row. With only one, a member with a lower term would never catch up.
    const heir = heirs(cluster, next)[Math.floor(round / 2) % ids.length];
    if (heir !== undefined) perform(heir, cluster.local(next, heir).isLeader ? BEAT : TIME_OUT);
  }
  return { state: next, isServing: false };
}

/**
 * Returns the next write, message delivery or background step.
 * @param next a delivered message is removed from it
 */
function nextAct(cluster: Cluster, next: number[]): readonly [place: number, act: Act] | undefined {
  const { network } = cluster.layout;
  const writer = cluster.all(next).findIndex(({ machine }) => (machine.process?.pending.length ?? 0) > 0);
  if (writer >= 0) return [writer, PERSIST];
  if (next.length > network) {
    const [message] = next.splice(network, 1);
    return [Number(cluster.steps.messages.things[message].to) - 1, cluster.receive(message)];
  }
  if (cluster.bounds.asks !== true) return undefined;
  for (let place = 0; place < cluster.ids.length; place++) {
    const act = responseFor(cluster, next, place) ?? backgroundActsOf(cluster, next, place)[0];
    if (act !== undefined) return [place, act];
  }
  return undefined;
}

function isServing(cluster: Cluster, state: State): boolean {
  return cluster
    .all(state)
    .some(
      ({ isLeader, term, commit, log }) =>
        isLeader && commit === log.length && log[commit - 1].startsWith(`${term}/`),
    );
}

/** The places of the members that run: leaders first, then those with the longest logs. */
function heirs(cluster: Cluster, state: State): number[] {
  const rankOf = (place: number): number => {
    const { isLeader, term, log } = cluster.local(state, place);
    const lastTerm = log.length === 0 ? 0 : Number.parseInt(log[log.length - 1], 10);
    return isLeader ? 1e6 + term : 1000 * lastTerm + log.length;
  };
  const places = cluster.ids.map((_, place) => place).filter((place) => cluster.local(state, place).isUp);
  return places.sort((a, b) => rankOf(b) - rankOf(a));
}

/** Finds states from which no leader can be elected. It remembers those that led to one. */
export class Recovery {
  private readonly known = new Seen();
  private readonly hash = new Uint32Array(2);

  constructor(private readonly cluster: Cluster) {}

  /** @returns what is wrong, although a majority may run */
  problemOf(state: State): string | undefined {
    const { cluster } = this;
    if (!this.canServe(state)) return "no leader can be elected any more";
    // One member that has lost data and another that is gone are two faults.
    if (cluster.all(state).some(({ machine }) => machine.hasForgotten)) return undefined;
    for (let place = 0; place < cluster.ids.length; place++) {
      const without = state.slice();
      without[place] = cluster.steps.step(state[place], STOP_FOR_GOOD).next;
      if (!this.canServe(without)) return `no leader can be elected any more without m${cluster.ids[place]}`;
    }
    return undefined;
  }

  private canServe(state: State): boolean {
    if (!hasMajority(this.cluster, state)) return true;
    const passed: number[] = [];
    const isKnown = (quiet: State): boolean => {
      const { members, network } = this.cluster.layout;
      const plain = quiet.slice(0, network).fill(0, members);
      this.cluster.hash(plain, this.hash);
      passed.push(this.hash[0], this.hash[1]);
      return this.known.has(this.hash[0], this.hash[1]);
    };
    if (isKnown(state)) return true;
    const { state: end, isServing } = recover(this.cluster, state, undefined, isKnown);
    // Members that have lost data may have refused to start in the meantime, and a pending removal may have
    // left too few voters.
    const mayLack = this.cluster
      .all(end)
      .some(
        ({ machine, voters }, place) =>
          machine.hasForgotten || voters[0].length < this.cluster.local(state, place).voters[0].length,
      );
    if (!isServing && !(mayLack && !hasMajority(this.cluster, end))) return false;
    for (let i = 0; i < passed.length; i += 2) this.known.add(passed[i], passed[i + 1]);
    return true;
  }
}

/**
 * Whether a quorum can run, by the newest configuration that a member able to run knows. As in etcd, a member
 * that does not know of its promotion never campaigns. If its log is the longest, the others cannot be
 * elected either.
 */
function hasMajority(cluster: Cluster, state: State): boolean {
  const locals = cluster.all(state);
  const isAble = (id: MemberId): boolean => {
    const { machine, voters } = locals[Number(id) - 1];
    return machine.rejection === "" && voters.some((half) => half.includes(id));
  };
  const [newest] = locals.filter(({ id }) => isAble(id)).sort((a, b) => b.commit - a.commit);
  return newest?.voters.every((half) => half.filter(isAble).length > half.length / 2) === true;
}
