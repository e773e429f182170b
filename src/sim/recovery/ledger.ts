// What clients have seen, and the two promises that follow from it alone. Every write creates a key of its own,
// so a state is a sequence of writes, and all states of a run form a tree. The ledger knows nothing of cluster
// IDs, history IDs or logs.
//
//   mixed histories   A write has the same predecessor in every state that any member serves.
//   two clusters      The acknowledged writes lie on one path of the tree. The path may change only where the
//                     operator has done something after which the manual says so.

import type { Recorder } from "../recorder.js";

export interface Write {
  readonly key: string;
  readonly parent: Write | undefined;
  /** The first write of its state. States with different roots come from different bootstraps. */
  readonly root: string;
  /** The number of writes up to and including this one. */
  readonly depth: number;
}

export class Ledger {
  /** The newest acknowledged write. */
  newest: Write | undefined;
  /** The next acknowledged write that does not follow `newest` begins a new path. */
  mayFork = false;
  /** The keys that may have a second predecessor, because the log of a deposed leader was recovered. */
  mayRepeat: ReadonlySet<string> = new Set();
  private readonly repeated = new Map<string, Write>();
  private readonly writes = new Map<string, Write>();

  constructor(private readonly recorder: Pick<Recorder, "violate">) {}

  /**
   * Records that a member serves these keys after `parent`.
   * @param keys in the order of their revisions
   * @returns the last write
   */
  served(member: string, parent: Write | undefined, keys: readonly string[]): Write | undefined {
    let last = parent;
    for (const key of keys) {
      const first = this.writes.get(key);
      const isRepeated = first !== undefined && first.parent !== last && this.mayRepeat.has(key);
      const known = isRepeated ? this.repeated : this.writes;
      const write = known.get(key) ?? {
        key,
        parent: last,
        root: last?.root ?? key,
        depth: (last?.depth ?? 0) + 1,
      };
      if (write.parent !== last) {
        const text = `${member} serves ${key} after ${describeWrite(last)}, but it was written after ${describeWrite(write.parent)}`;
        this.recorder.violate("mixed histories", text);
        return last;
      }
      known.set(key, write);
      last = write;
    }
    return last;
  }

  /** @param key a key that has been passed to `served` */
  acknowledged(member: string, key: string): void {
    const write = this.writes.get(key);
    if (write === undefined) {
      this.recorder.violate("lost write", `${member} acknowledged ${key}, but does not serve it`);
      return;
    }
    if (includes(this.newest, write)) return;
    if (!includes(write, this.newest)) {
      const text = `${member} acknowledged ${key} in a state that lacks the acknowledged ${describeWrite(this.newest)}`;
      if (!this.mayFork) this.recorder.violate("two clusters", text);
      this.mayFork = false;
    }
    this.newest = write;
  }
}

/** Returns true if the state that ends in `last` has `write`. Undefined stands for the empty state. */
export function includes(last: Write | undefined, write: Write | undefined): boolean {
  let at = last;
  while (at !== undefined && at.depth > (write?.depth ?? 0)) at = at.parent;
  return at === write;
}

function describeWrite(write: Write | undefined): string {
  return write?.key ?? "nothing";
}
