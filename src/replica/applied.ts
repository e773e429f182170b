// Reads and writes the database's record of how far it has applied the log: the index and term of the last
// applied entry, and Raft's configuration after that entry. They are stored under etcd's keys in the bucket
// "meta". `consistent_index` and `term` are 8 bytes big-endian, and `confState` is JSON.

import { readUint64BE, uint64Bytes, utf8, utf8Text } from "#base";
import {
  type Backend,
  type ConfChange,
  ConfChangeType,
  ConfState,
  confStateJson,
  decodeConfChange,
  type Entry,
  EntryType,
  type MemberId,
  parseConfState,
} from "#proto";

const CONSISTENT_INDEX = utf8("consistent_index");
const TERM = utf8("term");
const CONF_STATE = utf8("confState");

/** Returns the index and term of the last applied entry; zeros for a new database. */
export function readApplied(backend: Pick<Backend, "get">): {
  readonly index: number;
  readonly term: number;
} {
  return {
    index: readNumber(backend.get("meta", CONSISTENT_INDEX)),
    term: readNumber(backend.get("meta", TERM)),
  };
}

export function writeAppliedIndex(backend: Pick<Backend, "put">, index: number): void {
  backend.put("meta", CONSISTENT_INDEX, uint64Bytes(index));
}

export function writeAppliedTerm(backend: Backend, term: number): void {
  backend.put("meta", TERM, uint64Bytes(term));
}

/** Returns Raft's stored configuration, which is empty for a new database. */
export function readConfState(backend: Pick<Backend, "get">): ConfState {
  const stored = backend.get("meta", CONF_STATE);
  return stored === undefined ? new ConfState() : parseConfState(utf8Text(stored));
}

export function writeConfState(backend: Pick<Backend, "put">, confState: ConfState): void {
  backend.put("meta", CONF_STATE, utf8(confStateJson(confState)));
}

/**
 * Reconstructs the configuration at the applied index from the log, if the database has none or that of
 * another cluster. etcd before 3.5 stores none. Later versions store it only when the members change, so
 * after a restore it is still the old cluster's.
 * @param confState that of the Raft snapshot; empty if there is no snapshot
 * @param entries the entries after the snapshot
 * @param isMember whether the database has this member. The log also contains additions that were rejected.
 */
export function completeConfState(
  backend: Pick<Backend, "get" | "put">,
  confState: ConfState,
  entries: readonly Entry[] = [],
  isMember: (id: MemberId) => boolean = () => true,
): void {
  const { index } = readApplied(backend);
  const changed = membersChanged(entries, index);
  const unchanged = ({ voters, learners }: ConfState): string =>
    [...voters, ...learners]
      .filter((id) => !changed.includes(id))
      .sort()
      .join();
  const isMissing = backend.get("meta", CONF_STATE) === undefined;
  // A joint change moves members that its last entry does not name.
  const hasJoint = entries.some((entry) => entry.type === EntryType.ConfChangeV2 && entry.index <= index);
  // Raft snapshots of the first releases may name no members.
  const isComparable = confState.voters.length > 0 && !hasJoint;
  const isForeign = isComparable && unchanged(readConfState(backend)) !== unchanged(confState);
  if (!isMissing && !isForeign) return;
  const changes = changesUpTo(entries, index).filter(
    ({ type, nodeId }) => type === ConfChangeType.RemoveNode || isMember(nodeId),
  );
  writeConfState(backend, confStateAfter(confState, changes));
}

function confStateAfter({ voters, learners }: ConfState, changes: readonly ConfChange[]): ConfState {
  const [voting, learning] = [new Set(voters), new Set(learners)];
  for (const { type, nodeId } of changes) {
    if (type === ConfChangeType.UpdateNode) continue;
    voting.delete(nodeId);
    learning.delete(nodeId);
    if (type === ConfChangeType.AddNode) voting.add(nodeId);
    else if (type === ConfChangeType.AddLearnerNode) learning.add(nodeId);
  }
  return new ConfState([...voting], [...learning]);
}

/** Returns the members that the configuration changes up to an index refer to. */
export function membersChanged(entries: readonly Entry[], upToIndex: number): MemberId[] {
  return changesUpTo(entries, upToIndex).map(({ nodeId }) => nodeId);
}

/** Returns the configuration changes up to an index, including those that were rejected. */
export function changesUpTo(entries: readonly Entry[], upToIndex: number): ConfChange[] {
  const changes = entries.filter(({ type, index }) => type === EntryType.ConfChange && index <= upToIndex);
  return changes.map(({ data }) => decodeConfChange(data));
}

/** 0 for a new backend. */
function readNumber(value: Uint8Array | undefined): number {
  return value === undefined || value.length !== 8 ? 0 : readUint64BE(value);
}
