// Reconstructs a cluster's committed log from the WALs of its stopped members. No single WAL need be
// complete, because a member that has received a database snapshot lacks the entries before it.

import { decodeEntry, decodeHardState, type Entry } from "#proto";
import type { CommittedEntry } from "#sim";
import { decodeWalSnapshot, NodeDisk, RecordType, walkWal } from "#storage";

export interface StoppedMember {
  readonly dataDir: string;
  /** It may have entries that the others never committed. */
  readonly isRemoved: boolean;
}

/**
 * @param members by place
 * @param upTo index that all members had applied at the end
 * @throws if members have different entries at an index, or none has one
 */
export async function readCommittedLog(
  members: readonly StoppedMember[],
  upTo: number,
): Promise<Map<number, CommittedEntry>> {
  const logs = [];
  for (const { dataDir, isRemoved } of members) logs.push(await readLog(`${dataDir}/member/wal`, isRemoved));
  const committed = new Map<number, CommittedEntry>();
  for (let index = 1; index <= upTo; index++) {
    let entry: Entry | undefined;
    for (const [place, log] of logs.entries()) {
      const other = log.get(index);
      if (other === undefined) continue;
      if (entry !== undefined && (entry.term !== other.term || Buffer.compare(entry.data, other.data) !== 0))
        throw new Error(
          `member ${place} has entry ${other.term}/${index}, another member ${entry.term}/${index}`,
        );
      entry = other;
    }
    if (entry === undefined) throw new Error(`entry ${index} of ${upTo} is in no log`);
    if (entry.data.length > 0) committed.set(index, asCommitted(entry));
  }
  return committed;
}

function asCommitted({ index, term, type, data }: Entry): CommittedEntry {
  return { index, term, type, data, entryHash: 0, resultHash: 0, firstAppliedAt: 0, firstAppliedBy: 0 };
}

/**
 * Entries that the member kept. An entry replaces all from its index on, as raft does.
 * @param onlyCommitted leaves out those that it did not know to be committed
 */
async function readLog(directory: string, onlyCommitted: boolean): Promise<Map<number, Entry>> {
  const entries = new Map<number, Entry>();
  let last = 0;
  let commit = 0;
  await walkWal(new NodeDisk(), directory, ({ type, data }) => {
    if (type === RecordType.State) commit = decodeHardState(data).commit;
    else if (type === RecordType.Entry) {
      const entry = decodeEntry(Uint8Array.from(data));
      for (let index = last; index > entry.index; index--) entries.delete(index);
      entries.set(entry.index, entry);
      last = entry.index;
    } else if (type === RecordType.Snapshot) {
      const { index } = decodeWalSnapshot(data, 0, data.length);
      // A member's own snapshot is of committed entries. An image from the leader replaces all that were not.
      if (index <= commit) return;
      for (let old = last; old > commit; old--) entries.delete(old);
      last = index;
    }
  });
  if (onlyCommitted) for (const index of entries.keys()) if (index > commit) entries.delete(index);
  return entries;
}
