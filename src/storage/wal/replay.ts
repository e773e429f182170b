// Replays the records of a WAL, from a snapshot on, to recover its entries and its hard state. An entry at an
// existing index replaces that entry and all later ones, because a new leader has overwritten uncommitted
// entries. The last hard state wins.
//
// Checksums do not cover a record's type, and a WAL that has lost a part must not pass for a shorter one. So
// replay also checks what holds for any WAL that a Raft member wrote:
// - Every segment begins with a crc record and the metadata, which appear nowhere else.
// - Entries have no gaps, their terms never decrease, and no committed entry is replaced.
// - The commit index lies within the log. This check waits for the next record, because etcd before 3.4.8
//   wrote the hard state before the snapshot record that covers it.

import { equalBytes, WireError } from "#base";
import { decodeEntry, type Entry, EntryType, HardState } from "#proto";
import { decodeStateRecord, decodeWalSnapshot, RecordType, type WalSnapshot } from "./record.js";
import type { SegmentReader } from "./segment-reader.js";
import { WalError, type WalErrorKind } from "./wal-error.js";

export class Replay {
  /** The entries after `start`, one for each index. Empty unless `keepEntries` is set. */
  readonly entries: Entry[] = [];
  readonly snapshots: WalSnapshot[] = [];
  metadata: Uint8Array | undefined;
  hardState = new HardState();
  /** Index of the last entry, or of the last snapshot if that is beyond it. */
  lastIndex: number;
  /** Whether the snapshot record of `start` was found. */
  matched = false;
  private recordsInSegment = 0;
  private isFirstSegment = true;

  /** @param firstIndex raft index at which the first segment starts */
  constructor(
    readonly start: WalSnapshot,
    firstIndex: number,
    private readonly keepEntries: boolean,
  ) {
    this.lastIndex = Math.max(0, firstIndex - 1);
  }

  /** Call this after the last record of each segment. */
  endSegment(reader: SegmentReader): void {
    if (this.recordsInSegment < 2) {
      throw reader.corrupt("the segment ends before its metadata record");
    }
    this.isFirstSegment = false;
    this.recordsInSegment = 0;
  }

  /** Processes the current record of `reader`. */
  accept(reader: SegmentReader): void {
    const { window: buf, head } = reader;
    const place = this.recordsInSegment++;
    if (
      (place === 0) !== (head.type === RecordType.Crc) ||
      (place === 1) !== (head.type === RecordType.Metadata)
    ) {
      throw fault(reader, `a record of type ${head.type} stands at place ${place} of its segment`);
    }
    try {
      if (head.type === RecordType.Entry)
        this.acceptEntry(reader, decodeEntry(buf, head.dataStart, head.dataEnd));
      else if (head.type === RecordType.State) {
        this.acceptState(reader, decodeStateRecord(buf, head.dataStart, head.dataEnd));
      } else if (head.type === RecordType.Snapshot) {
        this.acceptSnapshot(reader, decodeWalSnapshot(buf, head.dataStart, head.dataEnd));
      } else if (head.type === RecordType.Metadata) this.acceptMetadata(reader);
      else if (head.type === RecordType.Crc) this.acceptCrc(reader);
      else throw fault(reader, `there is no record type ${head.type}`);
    } catch (error) {
      if (error instanceof WireError)
        throw fault(reader, `the data is not what its type says: ${error.message}`);
      throw error;
    }
  }

  /** Runs the checks that concern the whole WAL. Call it after the last segment. */
  finish(reader: SegmentReader): void {
    this.checkCommitted(reader);
    // This can only be checked now: an entry from another history may have been replaced by a later record.
    if (this.entries.length > 0 && this.entries[0].term < this.start.term) {
      throw fault(
        reader,
        `the entry behind snapshot ${this.start.index} has term ${this.entries[0].term}, the snapshot ${this.start.term}`,
      );
    }
  }

  private acceptEntry(reader: SegmentReader, entry: Entry): void {
    this.checkCommitted(reader);
    if (entry.term === 0 || entry.index === 0) throw fault(reader, "an entry without term or index");
    if (entry.type === EntryType.ConfChange && entry.data.length === 0) {
      throw fault(reader, "a membership change without content");
    }
    if (entry.index <= this.hardState.commit) {
      throw fault(
        reader,
        `entry ${entry.index} is replaced although the log is committed up to ${this.hardState.commit}`,
      );
    }
    if (entry.index > this.start.index) this.keep(reader, entry);
    // An entry at or below the snapshot also replaces all later ones, so those do not follow the snapshot.
    else this.entries.length = 0;
    this.lastIndex = entry.index;
  }

  private keep(reader: SegmentReader, entry: Entry): void {
    if (entry.index > this.lastIndex + 1 && entry.index > this.start.index + 1) {
      throw fault(
        reader,
        `entry ${entry.index} follows entry ${this.lastIndex}`,
        "wal: slice bounds out of range",
      );
    }
    if (!this.keepEntries) return;
    const entries = this.entries;
    const offset = entry.index - this.start.index - 1;
    if (offset > entries.length) {
      const cause = `entry ${entry.index} follows ${entries.length} entries behind snapshot ${this.start.index}`;
      throw fault(reader, cause, "wal: slice bounds out of range");
    }
    if (offset > 0 && entry.term < entries[offset - 1].term) {
      const before = entries[offset - 1].term;
      throw fault(reader, `entry ${entry.index} has term ${entry.term}, the one before ${before}`);
    }
    if (offset < entries.length) entries.length = offset;
    entries.push(entry);
  }

  private acceptState(reader: SegmentReader, state: HardState): void {
    if (state.term === 0) throw fault(reader, "a state without term");
    if (state.term < this.hardState.term || state.commit < this.hardState.commit) {
      throw fault(reader, "term or commit index go back from one state to the next");
    }
    this.hardState = state;
  }

  private acceptSnapshot(reader: SegmentReader, snapshot: WalSnapshot): void {
    this.snapshots.push(snapshot);
    if (snapshot.index > this.lastIndex) this.lastIndex = snapshot.index;
    if (snapshot.index !== this.start.index) return;
    if (snapshot.term !== this.start.term) {
      throw fault(
        reader,
        `the log has snapshot ${snapshot.index} at term ${snapshot.term}, wanted is term ${this.start.term}`,
        "wal: snapshot mismatch",
        "snapshot-mismatch",
      );
    }
    this.matched = true;
    // This snapshot was received in place of a conflicting log. Terms never decrease along a log, so the
    // entries after it that were written earlier belong to another history, which Raft has dropped.
    if (this.entries.length > 0 && this.entries[0].term < snapshot.term) {
      this.entries.length = 0;
      this.lastIndex = snapshot.index;
    }
  }

  private acceptMetadata(reader: SegmentReader): void {
    const data = reader.window.slice(reader.head.dataStart, reader.head.dataEnd);
    if (this.metadata !== undefined && !equalBytes(this.metadata, data)) {
      const cause = "the metadata differs from that of the segment before";
      throw fault(reader, cause, "wal: conflicting metadata found", "metadata-conflict");
    }
    this.metadata = data;
  }

  /** A segment must continue the checksum of the previous one. */
  private acceptCrc(reader: SegmentReader): void {
    const { head } = reader;
    if (head.dataEnd > head.dataStart) throw fault(reader, "a crc record with data");
    if (!this.isFirstSegment && head.crc !== reader.crc) {
      throw fault(
        reader,
        "the segment does not continue the checksum of the previous one",
        "wal: crc mismatch",
      );
    }
    reader.crc = head.crc;
  }

  private checkCommitted(reader: SegmentReader): void {
    if (this.hardState.commit <= this.lastIndex) return;
    throw fault(
      reader,
      `the log is committed up to ${this.hardState.commit} but ends at ${this.lastIndex}: its end was lost`,
    );
  }
}

function fault(
  reader: SegmentReader,
  cause: string,
  what = "wal: corrupt record",
  kind: WalErrorKind = "corrupt",
): WalError {
  return new WalError(kind, what, { file: reader.path, offset: reader.recordOffset, cause });
}
