// Appends a member's entries to one history. A segment never ends in an empty entry, because such entries
// look the same in every cluster, and the last entry is how a member recognizes a history as its own.

import type { Entry } from "#proto";
import type { Mark } from "#server";
import type { BackupStore, Encoding } from "../store/index.js";
import type { MemberLog } from "./member-log.js";
import { type SegmentFacts, type SegmentFile, segmentPath } from "./names.js";
import { encodeSegment, entryChecksum } from "./segment.js";

/** A backlog is split into segments of about this size, so that it needs little memory. */
const SEGMENT_BYTES = 8 * 1024 * 1024;
/** Entries are read in batches of this size. It also bounds their number, and so the work between awaits. */
const READ_BYTES = 1024 * 1024;

export class HistoryWriter {
  /**
   * @param directory that of the history
   * @param tip the segment that reaches furthest
   */
  constructor(
    private readonly log: MemberLog,
    private readonly store: BackupStore,
    private readonly encoding: Encoding,
    readonly directory: string,
    public tip: SegmentFile,
  ) {}

  /** Writes the first segment of a history, which is empty and follows `entry`. */
  static async begin(
    log: MemberLog,
    store: BackupStore,
    encoding: Encoding,
    directory: string,
    entry: Entry,
    { index, revision, timeMs }: Mark,
  ): Promise<HistoryWriter> {
    const checksum = entryChecksum(entry);
    const facts = { sequence: 0, first: index + 1, last: index, revision, timeMs, checksum };
    const writer = new HistoryWriter(log, store, encoding, directory, {
      ...facts,
      writer: log.memberId,
      path: "",
      bytes: 0,
    });
    await writer.write(facts, [], []);
    return writer;
  }

  /**
   * Archives the entries up to `applied`. The caller has checked that the log contains the tip's last entry.
   * @param completeMs everything committed before this time is in `applied`; undefined without a quorum
   * @param isUntidy whether empty segments remain. They then get sequence numbers, which bounds a group's size.
   * @returns false if the log lacks some of the entries. Those before them are archived.
   */
  async append(applied: Mark, completeMs: number | undefined, isUntidy: boolean): Promise<boolean> {
    for (;;) {
      const { tip } = this;
      const { entries, reached } = await this.collect(tip.last + 1, applied.index);
      const isFinal = reached === applied.index;
      const timeMs = (isFinal ? completeMs : undefined) ?? tip.timeMs;
      const last = entries.at(-1);
      if (last === undefined) {
        const sequence = tip.sequence + Number(isUntidy);
        const empty = { ...tip, sequence, first: tip.last + 1, revision: applied.revision, timeMs };
        if (timeMs !== tip.timeMs) await this.write(empty, [], []);
        return isFinal;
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
      await this.write({ ...range, revision, timeMs, checksum: entryChecksum(last) }, entries, marks);
      if (isFinal) return true;
    }
  }

  /** Reads the entries of one segment. `reached` also counts the empty entries that are left out at its end. */
  private async collect(from: number, to: number): Promise<{ entries: Entry[]; reached: number }> {
    const entries: Entry[] = [];
    for (let bytes = 0; from + entries.length <= to && bytes < SEGMENT_BYTES; ) {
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
    entries: readonly Entry[],
    marks: readonly Mark[],
  ): Promise<void> {
    const own = { ...facts, writer: this.log.memberId };
    const plainPath = segmentPath(this.directory, own);
    const content = encodeSegment({ path: plainPath, previous: this.tip.checksum, entries, marks });
    const path = plainPath + this.encoding.suffix;
    this.tip = { ...own, path, bytes: await this.store.write(path, this.encoding.encode([content])) };
  }
}
