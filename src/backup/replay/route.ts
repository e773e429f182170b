// A route leads from a full backup through archived entries to a restore point. This file finds where a route
// ends, and replays it. Entries carry neither a time nor a revision. The marks in the segments give both for
// some entries, and the replay must reach the revision of each mark.

import { errorText } from "#base";
import { OfflineError } from "#offline";
import type { Entry } from "#proto";
import type { Mark } from "#server";
import { ArchiveError, type Base, chainFrom, type History, type SegmentFile } from "../archive/index.js";
import type { Replayer } from "./replayer.js";
import type { SegmentReader } from "./segment-reader.js";
import type { RestorePoint } from "./types.js";

export interface Route {
  /** The name of the full backup. */
  readonly backup: string;
  /** Both are undefined if the full backup is used alone. */
  readonly history: History | undefined;
  readonly base: Base | undefined;
  readonly segments: readonly SegmentFile[];
  /** The entries up to this index are replayed in any case. */
  readonly index: number;
  /**
   * The revision at the end; undefined if only the replay can tell. Entries after `index` are replayed until
   * it is reached.
   */
  readonly revision: number | undefined;
  /** Whether the route continues with the entries after that which cannot create a revision. */
  readonly isOpenEnded: boolean;
  readonly timeMs: number | undefined;
}

/** Reads the marks after a base to find a point. @param endMs the time at which the base's span ends */
export async function findRoute(
  reader: SegmentReader,
  history: History,
  base: Base,
  point: RestorePoint,
  endMs: number,
): Promise<Route> {
  const chain = chainFrom(history, base.index);
  const start = { backup: base.name, history, base };
  if (point === "newest") {
    const last = chain.at(-1);
    const mark = last === undefined ? base : (await reader.marksOf(last)).at(-1);
    const index = last?.last ?? base.index;
    const revision = mark?.index === index ? mark.revision : undefined;
    return { ...start, segments: chain, index, revision, isOpenEnded: false, timeMs: endMs };
  }
  const isPast = (mark: Mark): boolean =>
    "revision" in point ? mark.revision > point.revision : mark.timeMs > point.timeMs;
  let reached: Mark = base;
  let past: Mark | undefined;
  let count = 0;
  for await (const { marks } of reader.readChain(chain)) {
    count++;
    for (const mark of marks) {
      if (mark.index <= reached.index || past !== undefined) continue;
      if (isPast(mark)) past = mark;
      else reached = mark;
    }
    if (past !== undefined) break;
  }
  const { index } = reached;
  const segments = chain.slice(0, count);
  if ("timeMs" in point)
    return {
      ...start,
      segments,
      index,
      revision: reached.revision,
      isOpenEnded: false,
      timeMs: reached.timeMs,
    };
  const timeMs = reached.revision === point.revision ? reached.timeMs : (past?.timeMs ?? endMs);
  return { ...start, segments, index, revision: point.revision, isOpenEnded: true, timeMs };
}

/**
 * Replays a route on a copy of its full backup.
 * @param isWatched whether to yield after each entry that creates a revision, with the time of the next mark
 * @throws ArchiveError if the outcome differs from what the members recorded
 */
export async function* replay(
  reader: SegmentReader,
  route: Route,
  replayer: Replayer,
  isWatched: boolean,
): AsyncGenerator<number | undefined, void> {
  let applied = route.base?.index ?? 0;
  for await (const { path, entries, marks } of reader.readChain(route.segments)) {
    let markAt = 0;
    for (const entry of entries) {
      if (entry.index <= applied) continue;
      if (isBeyond(route, replayer, entry)) return checkEnd(route, replayer);
      if (entry.index !== ++applied) throw new ArchiveError(path, `lacks entry ${applied}`);
      const before = replayer.revision;
      apply(replayer, entry, path);
      while (markAt < marks.length && marks[markAt].index < applied) markAt++;
      const mark = marks.at(markAt);
      if (mark?.index === applied && mark.revision !== replayer.revision) {
        throw new ArchiveError(
          path,
          `does not fit the backup ${route.backup}: entry ${applied} leads to revision ${replayer.revision}, but the cluster had revision ${mark.revision}`,
        );
      }
      if (isWatched && replayer.revision > before) yield mark?.timeMs;
      if (replayer.needsFlush) await replayer.flush();
    }
  }
  checkEnd(route, replayer);
}

function isBeyond({ index, revision, isOpenEnded }: Route, replayer: Replayer, entry: Entry): boolean {
  if (entry.index <= index) return false;
  return !isOpenEnded || (replayer.revision === revision && replayer.mayCreateRevision(entry));
}

function apply(replayer: Replayer, entry: Entry, path: string): void {
  try {
    replayer.apply(entry);
  } catch (error) {
    throw new OfflineError(`cannot replay entry ${entry.index} of archive file ${path}: ${errorText(error)}`);
  }
}

function checkEnd({ backup, revision }: Route, replayer: Replayer): void {
  if (revision === undefined || revision === replayer.revision) return;
  throw new OfflineError(
    `revision ${revision} cannot be restored: the archive after ${backup} ends at revision ${replayer.revision}`,
  );
}
