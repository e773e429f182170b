// Finds the end of the archive without a listing, where that is safe, because S3 bills a listing like an upload.
// Nothing that is learned here leads to a deletion, and every doubt leads to a listing.
//
// - A member that stands by asks the writer for its last segment.
// - The writer continues its own last segment for as long as no other member would take over.
//
// The second would overlook a copy of the cluster that has continued the same segment with other entries. So
// a member that has just started leaves a fresh segment to its writer. An idle writer always lists: a copy can
// continue its segment at any time, and a restarted member cannot wait for as long as an idle writer does.

import type { Clock } from "#base";
import { type BackupStore, fileIn } from "../store/index.js";
import type { End } from "./archive-end.js";
import type { MemberLog } from "./member-log.js";
import { byEnd, endsGroup, isEmptySegment, parseSegment, type SegmentFile } from "./names.js";
import { TAKEOVER_MS } from "./schedule.js";

/** The writer lists the archive after this many rounds, to notice a second writer or deleted files. */
const ROUNDS_PER_LISTING = 4;

export class Shortcuts {
  /** The last segment that this process wrote. */
  private own: SegmentFile | undefined;
  /** The last segment of each round that this process has written since it listed the archive. */
  private unlisted: SegmentFile[] = [];
  private readonly startedAtMs: number;

  constructor(
    private readonly log: MemberLog,
    private readonly store: BackupStore,
    private readonly clock: Clock,
  ) {
    this.startedAtMs = clock.now();
  }

  onWritten(tip: SegmentFile): void {
    this.own = tip;
    if (!isEmptySegment(tip)) this.unlisted.push(tip);
    this.log.announce(fileIn(this.store, tip.path));
  }

  /** Returns whether a listing lacks a segment that this process has written since the one before. */
  onListed({ segments }: End): boolean {
    return this.unlisted.splice(0).some((own) => !segments.some(({ path }) => path === own.path));
  }

  /** Whether this process may write the segment after `tip` without a listing. */
  mayContinue(tip: SegmentFile): boolean {
    const isListingDue = this.unlisted.length >= ROUNDS_PER_LISTING || endsGroup(tip);
    return tip.path === this.own?.path && this.isFresh(tip) && !isListingDue;
  }

  /**
   * Whether the original of this member may still continue `tip` without a listing. Later on, a fresh segment
   * has entries from after this member's start, which are not in the log of a copy.
   */
  mustWait(tip: SegmentFile): boolean {
    const hasJustStarted = this.clock.now() - this.startedAtMs < 2 * TAKEOVER_MS;
    return hasJustStarted && tip.path !== this.own?.path && this.isFresh(tip);
  }

  /** Asks the writer of `tip` for a later segment in the same directory of the same location. */
  async askWriter(directory: string, tip: SegmentFile): Promise<SegmentFile | undefined> {
    const { log, store } = this;
    if (tip.writer === log.memberId) return undefined;
    const file = await log.announcementOf(tip.writer);
    if (!file?.startsWith(fileIn(store, `${directory}/`))) return undefined;
    const later = parseSegment(file.slice(fileIn(store, "").length), 0);
    return later !== undefined && byEnd(later, tip) > 0 ? later : undefined;
  }

  private isFresh(tip: SegmentFile): boolean {
    return !isEmptySegment(tip) && this.log.timeline.now() - tip.timeMs < TAKEOVER_MS;
  }
}
