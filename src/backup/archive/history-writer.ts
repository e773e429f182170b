// Appends a member's entries to one history. A segment never ends in an empty entry, because such entries
// look the same in every cluster, and the last entry is how a member recognizes a history as its own.

import type { Entry } from "#proto";
import type { Mark } from "#server";
import type { BackupStore, Encoding } from "../store/index.js";
import type { MemberLog } from "./member-log.js";
import { type SegmentFacts, type SegmentFile, segmentPath } from "./names.js";
import { encodeSegment, entryChecksum, type Segment } from "./segment.js";

/** A backlog is split into segments of about this size, so that it needs little memory. */
const SEGMENT_BYTES = 8 * 1024 * 1024;
/** Entries are read in batches of this size. It also bounds their number, and so the work between awaits. */
const READ_BYTES = 1024 * 1024;

export class HistoryWriter {
  /** @param directory that of the history */
  constructor(
    private readonly log: MemberLog,
    private readonly store: BackupStore,
    private readonly encoding: Encoding,
    private readonly directory: string,
  ) {}

  /** Writes the first segment of a history, which is empty and follows `entry`. */
  begin(entry: Entry, { index, revision }: Mark, timeMs: number): Promise<SegmentFile> {
    const checksum = entryChecksum(entry);
    return this.write({ sequence: 0, first: index + 1, last: index, revision, timeMs, checksum }, checksum);
  }

  /**
   * Archives the entries up to `applied`. The caller has checked that the log contains the tip's last entry.
   * @param tip the segment that reaches furthest
   * @param completeMs everything committed before this time is in `applied`; undefined without a quorum
   * @param isUntidy whether empty segments remain. They then get sequence numbers, which bounds a group's size.
   * @returns the new tip, and whether the log had all entries. Those before a missing one are archived.
   */
  async append(
    tip: SegmentFile,
    applied: Mark,
    completeMs: number | undefined,
    isUntidy: boolean,
  ): Promise<{ tip: SegmentFile; isComplete: boolean }> {
    for (;;) {
      const { entries, reached } = await this.collect(tip.last + 1, applied.index);
      const isFinal = reached === applied.index;
      const timeMs = (isFinal ? completeMs : undefined) ?? tip.timeMs;
      const last = entries.at(-1);
      if (last === undefined) {
        const sequence = tip.sequence + Number(isUntidy);
        const empty = { ...tip, sequence, first: tip.last + 1, revision: applied.revision, timeMs };
        if (timeMs !== tip.timeMs) tip = await this.write(empty, tip.checksum);
        return { tip, isComplete: isFinal };
      }
      const marks = this.log.timeline
        .marksAfter(tip.last)
        .filter(({ index }) => index <= reached)
        .map((mark) => ({ ...mark, index: Math.min(mark.index, last.index) }));
      // The timeline has no mark for these entries while it doubts that the member has caught up.
      if (isFinal && completeMs !== undefined && marks.at(-1)?.index !== last.index)
        marks.push({ ...applied, index: last.index, isLate: true });
      const revision = isFinal ? applied.revision : (marks.at(-1)?.revision ?? tip.revision);
      const range = { sequence: tip.sequence + 1, first: tip.last + 1, last: last.index };
      const facts = { ...range, revision, timeMs, checksum: entryChecksum(last) };
      tip = await this.write(facts, tip.checksum, entries, marks);
      if (isFinal) return { tip, isComplete: true };
    }
  }

  /** Reads the entries of one segment. `reached` also counts the empty entries that are left out at its end. */
  private async collect(from: number, to: number): Promise<{ entries: Entry[]; reached: number }> {
    const entries: Entry[] = [];
    for (let bytes = 0; from + entries.length <= to && bytes < SEGMENT_BYTES;) {
      const batch = await this.log.read(from + entries.length, to, READ_BYTES);
      if (batch.length === 0) break;
      for (const entry of batch) {
        entries.push(entry);
        bytes += entry.data.length;
      }
    }
    const reached = from + entries.length - 1;
    entries.length = entries.findLastIndex(({ data }) => data.length > 0) + 1;
    return { entries, reached };
  }

  private async write(
    facts: Omit<SegmentFacts, "writer">,
    previous: Segment["previous"],
    entries: readonly Entry[] = [],
    marks: readonly Mark[] = [],
  ): Promise<SegmentFile> {
    const own = { ...facts, writer: this.log.memberId };
    const plainPath = segmentPath(this.directory, own);
    const content = encodeSegment({ path: plainPath, previous, entries, marks });
    const path = plainPath + this.encoding.suffix;
    return { ...own, path, bytes: await this.store.write(path, this.encoding.encode([content])) };
  }
}
