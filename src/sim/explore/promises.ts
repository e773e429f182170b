// The safety invariants that the Raft model checker verifies in every state: an acknowledged write is in the
// log of every later leader, a term has one leader, logs match, and no member stops unless it has lost data.

import { utf8Text } from "#base";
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
    const undurable = cluster.bounds.pendingWrites === undefined ? undefined : this.undurableWrite(state);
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

  /** Members that run ahead of their disks must still acknowledge only what a majority has on disk. */
  private undurableWrite(state: State): string | undefined {
    const { writes, read } = this.cluster.layout;
    const disks = this.cluster.all(state).map(({ machine }) => machine.log.content.entries);
    for (let at = writes; at < read; at++) {
      if (state[at] === 0) continue;
      const write = `w${at - writes + 1}`;
      const index = Math.floor(state[at] / TERMS);
      const holders = disks.filter(
        (disk) => index <= disk.length && utf8Text(disk[index - 1].data) === write,
      );
      if (2 * holders.length <= disks.length)
        return `write ${write} was acknowledged, but is on ${holders.length} of ${disks.length} disks`;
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
