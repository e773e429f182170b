// Finds the end of a directory of the archive, and deletes the empty segments that it has superseded. Listings
// are billed, so a member that knows where the end was lists only that group of segments again.

import { type Clock, errorText, type Logger, systemErrorText } from "#base";
import { type BackupStore, isDenied } from "../store/index.js";
import { listGroup, listHistory, listNewest } from "./listing.js";
import { endsGroup, isEmptySegment, type SegmentFile } from "./names.js";
import { UNTIDY_IDLE_WAIT_MS } from "./schedule.js";

/** Each rival may cost a read of the WAL. This many cover two clusters of five whose members all write at once. */
const RIVALS_MAX = 10;

export interface End {
  readonly directory: string;
  /** The segment that the next one has to continue. */
  readonly tip: SegmentFile;
  /** The segments in the tip's group. */
  readonly segments: readonly SegmentFile[];
  /** The highest index of a base, if the bases were listed. It can be ahead of the tip. */
  readonly baseIndex?: number;
}

/** Returns undefined if the directory has no segment. */
export async function findEnd(store: BackupStore, directory: string): Promise<End | undefined> {
  const { bases, groups } = await listHistory(store, directory);
  const end = endOf(directory, await listNewest(store, groups));
  return end && { ...end, baseIndex: bases.reduce((most, { index }) => Math.max(most, index), 0) };
}

/** Returns undefined if the end may have moved on to another group than that of `known`. */
export async function findEndAgain(
  store: BackupStore,
  directory: string,
  known: SegmentFile,
): Promise<End | undefined> {
  const end = endOf(directory, await listGroup(store, known.path.slice(0, known.path.lastIndexOf("/"))));
  return end === undefined || endsGroup(end.tip) ? undefined : end;
}

/**
 * Two members can begin the same directory at once, each with an empty segment of sequence number 0. Only the
 * one with the lower index counts, or the entries between the two would never be archived.
 */
function endOf(directory: string, segments: readonly SegmentFile[]): End | undefined {
  const tip =
    segments.findLast(({ sequence }) => sequence > 0) ??
    segments.findLast(({ last }) => last === segments[0].last);
  return tip && { directory, tip, segments };
}

/**
 * Returns the latest segments that continue the same entry as another one. Either two members have written at the
 * same moment, or a member and a copy of the cluster, whose entries differ.
 */
export function rivalsAmong(segments: readonly SegmentFile[]): SegmentFile[] {
  const filled = segments.filter((segment) => !isEmptySegment(segment));
  return filled
    .filter((one) => filled.some((other) => other !== one && other.first === one.first))
    .slice(-RIVALS_MAX);
}

/** Deletes empty segments. They do no harm, so a failure to delete them is not a failure to archive. */
export class Tidier {
  private deniedAtMs = Number.NEGATIVE_INFINITY;
  private hasWarned = false;

  constructor(
    private readonly store: BackupStore,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {}

  /** Resolves to whether all of them are gone. */
  async delete(segments: readonly SegmentFile[]): Promise<boolean> {
    const { store, clock, logger } = this;
    if (clock.now() - this.deniedAtMs < UNTIDY_IDLE_WAIT_MS) return false;
    try {
      for (const { path } of segments) await store.delete(path);
      return true;
    } catch (error) {
      if (isDenied(error)) this.deniedAtMs = clock.now();
      if (!this.hasWarned)
        logger.warn("cannot delete superseded files of the archive", {
          location: store.location,
          error: systemErrorText(error) ?? errorText(error),
          remedy: "allow the member to delete them, unless a lifecycle rule or a script does that",
        });
      this.hasWarned = true;
      return false;
    }
  }
}
