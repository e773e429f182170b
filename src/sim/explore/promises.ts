// The safety invariants that the Raft model checker verifies in every state: an acknowledged write is in the
// log of every later leader, a term has one leader, logs match, and no member stops unless it has lost data.

import type { Cluster } from "./cluster.js";
import { type State, TERMS } from "./layout.js";
import type { Local } from "./steps.js";

export class Promises {
  /** The cached result of comparing two local states. */
  private readonly pairs = new Map<number, string>();

  constructor(private readonly cluster: Cluster) {}

  /** @returns what is wrong */
  problemOf(state: State): string | undefined {
    const { cluster } = this;
    const undurable = cluster.bounds.pendingWrites === undefined ? undefined : this.undurableCommit(state);
    if (undurable !== undefined) return undurable;
    for (let i = 0; i < cluster.ids.length; i++) {
      const local = cluster.local(state, i);
      const { id, machine, isLeader } = local;
      if (machine.rejection !== "" && !machine.hasForgotten) return `m${id} stops: ${machine.rejection}`;
      const problem = isLeader ? this.lackOf(local, state) : undefined;
      if (problem !== undefined) return problem;
      for (let j = i + 1; j < cluster.ids.length; j++) {
        const difference = this.differenceOf(state[i], state[j]);
        if (difference !== "") return difference;
      }
    }
    return undefined;
  }

  /** Members that run ahead of their disks must still commit only what a majority has on disk. */
  private undurableCommit(state: State): string | undefined {
    const { members, voters = members, changes = 0 } = this.cluster.bounds;
    const locals = this.cluster.all(state);
    // After membership changes, any member may be a voter, and there may be fewer.
    const disks = locals.slice(0, changes > 0 ? members : voters).map(({ machine }) => machine.log);
    if (locals.some(({ machine }) => machine.hasForgotten)) return undefined;
    for (const { id, commit, log } of locals) {
      if (commit === 0) continue;
      const term = Number.parseInt(log[commit - 1], 10);
      const holders = disks.filter((disk) => disk.term(commit) === term).length;
      if (2 * holders <= voters - changes)
        return `m${id} has committed ${log[commit - 1]}, which is on ${holders} of ${disks.length} disks`;
    }
    return undefined;
  }

  /** §5.4.3: a leader has all that was committed before its term. */
  private lackOf({ id, term, log }: Local, state: State): string | undefined {
    const { writes, read } = this.cluster.layout;
    for (let at = writes; at < read; at++) {
      if (state[at] === 0 || term <= state[at] % TERMS) continue;
      const write = `w${at - writes + 1}`;
      if (log[Math.floor(state[at] / TERMS) - 1]?.endsWith(write) !== true)
        return `m${id} leads term ${term} without write ${write}, which was acknowledged`;
    }
    return undefined;
  }

  private differenceOf(first: number, second: number): string {
    const { things } = this.cluster.steps.locals;
    const pair = first * 2 ** 24 + second;
    const known = this.pairs.get(pair);
    if (known !== undefined) return known;
    const difference = compare(things[first], things[second]);
    this.pairs.set(pair, difference);
    return difference;
  }
}

/** Log matching (§5.3), state machine safety (§5.4.3), election safety (§5.2). */
function compare(a: Local, b: Local): string {
  const names = `m${a.id} and m${b.id}`;
  if (a.isLeader && b.isLeader && a.term === b.term) return `${names} both lead term ${a.term}`;
  const termOf = (entry: string): string => entry.slice(0, entry.indexOf("/"));
  let same = Math.min(a.log.length, b.log.length);
  while (same > 0 && termOf(a.log[same - 1]) !== termOf(b.log[same - 1])) same--;
  for (let i = 0; i < Math.max(same, Math.min(a.commit, b.commit)); i++)
    if (a.log[i] !== b.log[i])
      return `${names} have different entries at ${i + 1}: ${a.log[i]} and ${b.log[i]}`;
  return "";
}
