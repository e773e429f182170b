// Reads committed entries from the WAL of a running member, including the segments that were released but not
// purged yet. It remembers its position, so a caller that moves forward reads each record only once.
//
// An entry in the WAL may be replaced by a later record. It is final once a hard state commits it, or once a
// snapshot record has its index and term. Any other snapshot came from the leader in place of this member's
// log, so the entries that were not final by then are discarded.

import type { Disk } from "#base";
import { decodeEntry, type Entry } from "#proto";
import { withFile } from "../disk/whole-file.js";
import { listSegments, type SegmentName } from "./names.js";
import { decodeStateRecord, decodeWalSnapshot, RecordType } from "./record.js";
import { SegmentReader, Step } from "./segment-reader.js";

interface Position {
  sequence: number;
  offset: number;
  crc: number;
  /** The index of the next entry that the caller wants. */
  from: number;
  /** Consecutive entries with an index of at least `from`, which were read but not returned yet. */
  entries: Entry[];
  /** The size of their data, including that of replaced entries. */
  bytes: number;
  /** The entries up to this index are final. */
  commit: number;
  /** Whether a snapshot from the leader follows the entries. */
  endsInSnapshot: boolean;
}

export class CommittedReader {
  /** Whether the last `read` found its first entry purged, or replaced by a snapshot from the leader. */
  isGone = false;
  private position: Position | undefined;

  constructor(
    private readonly disk: Disk,
    private readonly directory: string,
  ) {}

  /**
   * Returns consecutive entries from index `from` on, or none if the WAL does not have that entry. Calls must
   * not overlap.
   * @param to the last index. The WAL must durably commit it, so that reading stops before a write in flight.
   * @param bytesMax reading stops at the first commit after this many bytes
   * @param termOfTo the term of the committed entry `to`, which makes that entry final without a hard state.
   *   The Go etcd keeps a new commit index in memory until it writes the next entry.
   * @throws WalError or DiskError
   */
  async read(from: number, to: number, bytesMax: number, termOfTo = -1): Promise<Entry[]> {
    const segments = await listSegments(this.disk, this.directory);
    const start = segments.findLast(({ firstIndex }) => firstIndex <= from);
    this.isGone = start === undefined;
    if (start === undefined) return [];
    const position = this.takePosition(start, from);
    const isDone = (): boolean => {
      if (position.entries[to - from]?.term === termOfTo) position.commit = Math.max(position.commit, to);
      return (
        position.endsInSnapshot ||
        position.commit >= to ||
        (position.commit >= from && position.bytes >= bytesMax)
      );
    };
    for (const segment of segments) {
      if (isDone() || segment.sequence > position.sequence) break;
      if (segment.sequence < position.sequence) continue;
      const isLast = segment === segments.at(-1);
      await this.scan(segment, isLast, position, isDone);
      if (!isDone() && !isLast) Object.assign(position, { sequence: segment.sequence + 1, offset: 0 });
    }
    const isFinal = position.commit >= from;
    this.isGone = isFinal ? position.entries[0]?.index !== from : position.endsInSnapshot;
    if (this.isGone) return [];
    const entries = position.entries.splice(0, Math.min(to, position.commit) - from + 1);
    position.from += entries.length;
    if (!position.endsInSnapshot) this.position = position;
    return entries;
  }

  /** Continues from the last position if that is no detour. A call that fails leaves no position behind. */
  private takePosition({ sequence }: SegmentName, from: number): Position {
    const last = this.position;
    this.position = undefined;
    if (last === undefined || last.from > from || last.sequence < sequence)
      return { sequence, offset: 0, crc: 0, from, entries: [], bytes: 0, commit: 0, endsInSnapshot: false };
    const entries = last.entries.filter(({ index }) => index >= from);
    return { ...last, from, entries, bytes: entries.reduce((sum, { data }) => sum + data.length, 0) };
  }

  private async scan(
    { name }: SegmentName,
    isLast: boolean,
    position: Position,
    isDone: () => boolean,
  ): Promise<void> {
    await withFile(this.disk, `${this.directory}/${name}`, "r", async (file) => {
      const reader = new SegmentReader(file, await file.size(), position.crc, { isLast, checkAll: true });
      reader.offset = position.offset;
      while (!isDone()) {
        const step = reader.next();
        if (step === Step.Record) accept(reader, position);
        else if (step === Step.NeedMore) await reader.fill();
        else break;
      }
      position.offset = reader.offset;
      position.crc = reader.crc;
    });
  }
}

function accept(reader: SegmentReader, position: Position): void {
  const { window, head } = reader;
  const { entries, from } = position;
  if (head.type === RecordType.Entry) {
    const entry = decodeEntry(window, head.dataStart, head.dataEnd);
    const place = entry.index - from;
    if (place < entries.length) entries.length = Math.max(0, place);
    if (place !== entries.length) return;
    entries.push(entry);
    position.bytes += entry.data.length;
  } else if (head.type === RecordType.State) {
    const { commit } = decodeStateRecord(window, head.dataStart, head.dataEnd);
    position.commit = Math.max(position.commit, commit);
  } else if (head.type === RecordType.Snapshot) {
    const { index, term } = decodeWalSnapshot(window, head.dataStart, head.dataEnd);
    if (index < from || index <= position.commit) return;
    if (entries[index - from]?.term === term) position.commit = index;
    else position.endsInSnapshot = true;
  } else if (head.type === RecordType.Crc) reader.crc = head.crc;
}
