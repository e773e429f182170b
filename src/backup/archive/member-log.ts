// Gives the archive's writer what it needs from a running member. Entries come from Raft's log in memory, and
// older ones from the WAL. So the write path does nothing for the archive, and during an outage of the
// destination the backlog takes no more space than the WAL segments that --max-wals retains anyway.

import { type Clock, WireReader, withDeadline } from "#base";
import { lowered } from "#config";
import { Entry, EntryType, Operation } from "#proto";
import { confirmed, proposeOwn, type Server, type Timeline } from "#server";
import { CommittedReader } from "#storage";
import type { Origin } from "../labels.js";
import { RECENT_BYTES_MAX, RecentEntries } from "./recent-entries.js";

/** How long a segment waits for a quorum. After that it is written without advancing the archive's time. */
const CONFIRM_MS = 500;
/** How long a member waits for the writer's response before it lists the archive. */
const ASK_MS = 300;
/** The most that one call of `keepFrom` adds. */
const KEEP_BYTES = 16 * 1024 * 1024;

export interface MemberLog {
  /** In hex. */
  readonly clusterId: string;
  readonly memberId: string;
  readonly timeline: Timeline;
  /** Null while the cluster has no history ID. */
  history(): Origin | null;
  /** The member has stopped or failed, so its state may no longer be used. */
  isStopped(): boolean;
  /** The number of members with a lower ID, and whether there are others at all. */
  place(): { readonly rank: number; readonly isOnlyMember: boolean };
  /**
   * Returns consecutive entries without their tokens, or none if the log no longer has entry `from`.
   * @param to at most the applied index
   * @param bytesMax may be exceeded by one batch of entries
   */
  read(from: number, to: number, bytesMax: number): Promise<readonly Entry[]>;
  /** Keeps the applied entries from `index` on in memory, as far as they fit. Undefined keeps none. */
  keepFrom(index: number | undefined): void;
  /** Resolves to true once the member has applied everything that was committed at the time of the call. */
  confirm(): Promise<boolean>;
  /** Proposes a request that changes nothing, so that the log ends in an entry that identifies it. */
  proposeNothing(): void;
  /** Sets the URL of the last segment that this member wrote, for which the other members may ask. */
  announce(file: string): void;
  /** Asks another member for that. It is undefined if none arrives in time. @param memberId in hex */
  announcementOf(memberId: string): Promise<string | undefined>;
}

export function memberLogOf(
  { booted, history, memoryPlan, replica, state, tasks }: Server,
  clock: Clock,
): MemberLog {
  const wal = new CommittedReader(booted.origin.disk, booted.origin.wal.directory);
  const recent = new RecentEntries(lowered(RECENT_BYTES_MAX, memoryPlan?.archiveCacheBytes));
  const keepBytes = lowered(KEEP_BYTES, memoryPlan?.archiveCacheBytes);
  return {
    clusterId: booted.clusterId.toString(16),
    memberId: booted.localId.toString(16),
    timeline: tasks.timeline,
    history: () => history.current,
    isStopped: () => replica.isStopped,
    place() {
      const members = state.members.list();
      const rank = members.filter(({ id }) => id < booted.localId).length;
      return { rank, isOnlyMember: members.length === 1 };
    },
    async read(from, to, bytesMax) {
      const cached = recent.read(from, to, bytesMax);
      if (cached.length > 0) return cached.map(withoutToken);
      const inMemory = replica.firstIndexInMemory;
      const entries =
        from >= inMemory
          ? replica.node.committedEntries(from, to + 1, bytesMax)
          : await wal.read(from, Math.min(to, inMemory - 1), bytesMax);
      return entries.map(withoutToken);
    },
    keepFrom(index) {
      recent.dropBefore(index ?? Number.POSITIVE_INFINITY);
      if (index === undefined) return;
      const from = Math.max(recent.next ?? index, replica.firstIndexInMemory);
      if (from <= replica.appliedIndex)
        recent.add(replica.node.committedEntries(from, replica.appliedIndex + 1, keepBytes));
    },
    async confirm() {
      if (!replica.hasLeader) return false;
      const reading = confirmed(replica).then((error) => error === undefined);
      return withDeadline(reading, clock, CONFIRM_MS, () => false);
    },
    // The default action of an alarm request lists the alarms.
    proposeNothing: () => proposeOwn(replica, Operation.Alarm, {}),
    announce(file) {
      tasks.archive.lastSegment = file;
    },
    async announcementOf(memberId) {
      const status = await withDeadline(tasks.askPeerStatus(BigInt(`0x${memberId}`)), clock, ASK_MS);
      return typeof status === "object" ? status.lastSegment : undefined;
    },
  };
}

const reader = new WireReader(new Uint8Array(0), 0, 0);
const AUTHENTICATE_TAG = (Operation.Authenticate.field << 3) | 2;

/** Removes the operation from a login's entry. Its header stays, because it identifies the entry. */
export function withoutToken(entry: Entry): Entry {
  const { term, index, type, data } = entry;
  if (type !== EntryType.Normal) return entry;
  reader.reset(data, 0, data.length);
  while (!reader.done) {
    const start = reader.pos;
    const tag = reader.tag();
    reader.skip(tag);
    if (tag === AUTHENTICATE_TAG)
      return new Entry(
        term,
        index,
        type,
        Buffer.concat([data.subarray(0, start), data.subarray(reader.pos)]),
      );
  }
  return entry;
}
