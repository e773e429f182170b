// Defines how the Raft model checker encodes a state of the cluster as an array of numbers:
//
//   members        the ID of each member's local state (steps.ts)
//   acknowledged   for each write, the index of its entry and the term in which it was acknowledged, or 0
//   read           one past the index that the read in flight must reflect, or 0 without one
//   budgets        how often each kind of event may still happen
//   network        the set of messages in flight, in ascending order
//
// A message may arrive at any time or never, so loss, delay and reordering need no events of their own.

export type State = readonly number[];

const BUDGETS = [
  "timeouts",
  "beats",
  "writes",
  "reads",
  "crashes",
  "blackouts",
  "duplicates",
  "changes",
  "transfers",
] as const;
const DISK_BUDGETS = ["lostDisks", "oldCopies", "publications"] as const;
export type Budget = (typeof BUDGETS)[number] | (typeof DISK_BUDGETS)[number];

/** The size of a cluster, and how often each event may happen. What is missing is 0 or false. */
export interface Bounds extends Partial<Readonly<Record<Budget, number>>> {
  readonly name: string;
  readonly members: number;
  /** The number of voters, by default all members. The remaining members may be added later. */
  readonly voters?: number;
  /** The remaining members are learners from the beginning. */
  readonly hasLearners?: boolean;
  /** The most messages in flight at once. Beyond that, any one of them is lost. */
  readonly messages: number;
  readonly preVote?: boolean;
  /**
   * Members write asynchronously and run ahead of their disks, as the server does. A write becomes durable at
   * any later time, and at the latest when more than this many are pending. Without it, each step waits for
   * its writes.
   */
  readonly pendingWrites?: number;
  /**
   * Members use `followerConfirmsReads` and `earlyCommit`. A write then counts as acknowledged as soon as any member
   * applies it, and there is at most one read, all of whose responses are checked.
   */
  readonly shortcuts?: boolean;
  /** Members that start ask the others before they vote. Otherwise the search is about raft alone. */
  readonly asks?: boolean;
  /** Members that are down start before another one has waited for them for an election timeout. */
  readonly startsTogether?: boolean;
  /** The search begins with a cluster that has served for a while. */
  readonly isOld?: boolean;
}

/** More than the terms of a search. */
export const TERMS = 64;

export class Layout {
  readonly members: number;
  readonly writes: number;
  readonly read: number;
  readonly network: number;
  private readonly budgets: ReadonlyMap<Budget, number>;

  constructor(private readonly bounds: Bounds) {
    const { members, writes = 0 } = bounds;
    this.members = members;
    this.writes = members;
    this.read = members + writes;
    this.budgets = new Map([...BUDGETS, ...DISK_BUDGETS].map((name, i) => [name, this.read + 1 + i]));
    this.network = this.read + 1 + this.budgets.size;
  }

  /** The part behind the members, before anything has happened. */
  beginning(): number[] {
    const none = Array.from({ length: this.read + 1 - this.members }, () => 0);
    return [...none, ...Array.from(this.budgets.keys(), (name) => this.bounds[name] ?? 0)];
  }

  left(state: State, name: Budget): number {
    return state[this.budgets.get(name)!];
  }

  /** A copy of the state with one event of this kind less. */
  spend(state: State, name: Budget): number[] {
    const next = state.slice();
    next[this.budgets.get(name)!]--;
    return next;
  }

  /** The highest index that was acknowledged to a client. */
  lastAcknowledged(state: State): number {
    let last = 0;
    for (let i = this.writes; i < this.read; i++) last = Math.max(last, Math.floor(state[i] / TERMS));
    return last;
  }
}
