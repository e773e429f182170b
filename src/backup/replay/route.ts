// A route leads from a full backup through archived entries to a restore point. This file finds where a route
// ends, and replays it. Entries carry neither a time nor a revision. The marks in the segments give both for
// some entries, and the replay must reach the revision of each mark.

import { errorText, isInFuture } from "#base";
import { OfflineError } from "#offline";
import type { Entry } from "#proto";
import type { Mark } from "#server";
import { ArchiveError, type Base, chainFrom, type History, type SegmentFile } from "../archive/index.js";
import { baseFor, type InHistory } from "./choose.js";
import type { Replayer } from "./replayer.js";
import { isFileFault, type SegmentReader } from "./segment-reader.js";
import { findStateAtTime, RESOLUTION_MS } from "./state-at-time.js";
import type { RestorePoint } from "./types.js";

export interface Route {
  /** The name of the full backup. */
  readonly backup: string;
  /** Both are undefined if the full backup is used alone. */
  readonly history?: History;
  readonly base?: Base;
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
  /** See `ResolvedPoint`. */
  readonly timeMs: number | undefined;
  /** For a route to a time: that of the next mark, if there is one. */
  readonly nextMs?: number | undefined;
  /**
   * For a route to the newest state that has writes from after the time up to which the archive is known to be
   * complete: that time. `timeMs` is then the time by which they were written.
   */
  readonly completeMs?: number | undefined;
}

/** Reads the marks after the nearest base to find a point. */
export async function findRoute(reader: SegmentReader, part: InHistory, point: RestorePoint): Promise<Route> {
  const { history, span } = part;
  const base = baseFor(part, point);
  if (point !== "newest" && "timeMs" in point) return routeToTime(reader, history, base, point.timeMs);
  const start = { backup: base.name, history, base };
  const chain = chainFrom(history, base.index);
  if (point === "newest") {
    const last = chain.at(-1);
    const mark = last === undefined ? base : (await reader.marksOf(last)).at(-1);
    const index = last?.last ?? base.index;
    const end = mark?.index === index ? mark : undefined;
    const endMs = span.to.timeMs;
    // Without a quorum, and within a backlog, a segment keeps the time of the one before it.
    const isConfirmed = end !== undefined && end.timeMs <= endMs + RESOLUTION_MS;
    const times = isConfirmed ? { timeMs: endMs } : { timeMs: end?.timeMs, completeMs: endMs };
    return { ...start, segments: chain, index, revision: end?.revision, isOpenEnded: false, ...times };
  }
  const { revision, index } = point;
  if (index !== undefined) {
    const segments = chain.filter(({ first }) => first <= index);
    return { ...start, segments, index, revision, isOpenEnded: false, timeMs: undefined };
  }
  let reached: Mark = base;
  let past: Mark | undefined;
  let count = 0;
  try {
    for await (const { marks } of reader.readChain(chain)) {
      count++;
      for (const mark of marks) {
        if (mark.index <= reached.index || past !== undefined) continue;
        if (mark.revision > revision) past = mark;
        else reached = mark;
      }
      if (past !== undefined) break;
    }
  } catch (error) {
    // The revision before a corrupt segment does not need that segment.
    if (reached.revision !== revision || !isFileFault(error)) throw error;
  }
  const timeMs = reached.revision === revision ? reached.timeMs : past?.timeMs;
  return {
    ...start,
    segments: chain.slice(0, count),
    index: reached.index,
    revision,
    isOpenEnded: true,
    timeMs,
  };
}

/**
 * A base is dated by the member that saved it. If that one's clock is behind the writer's, the base has writes
 * that the marks date after the time, so the route starts at an earlier one.
 */
async function routeToTime(
  reader: SegmentReader,
  history: History,
  base: Base,
  timeMs: number,
): Promise<Route> {
  const state = await findStateAtTime(reader, history, base, timeMs, Date.now());
  const route = { backup: base.name, history, base, ...state, isOpenEnded: false };
  const earlier = history.bases.findLast((one) => one.index < base.index && one.timeMs <= timeMs);
  if (state.index > base.index || earlier === undefined) return route;
  const last = chainFrom(history, earlier.index).find((segment) => segment.last >= base.index);
  if (last === undefined) return route;
  try {
    const mark = (await reader.marksOf(last)).find(({ index }) => index >= base.index);
    if (mark === undefined || mark.timeMs <= timeMs || isInFuture(mark.timeMs, Date.now())) return route;
    return await routeToTime(reader, history, earlier, timeMs);
  } catch (error) {
    // Marks that are unreadable, or known to be late, do not contradict the base.
    if (isFileFault(error) || error instanceof OfflineError) return route;
    throw error;
  }
}

/** Returns the route from a base to the next one, or else to the end of its span. */
export function routeAfter(history: History, base: Base): Route {
  const chain = chainFrom(history, base.index);
  const end = chain.at(-1)?.last ?? base.index;
  const next = history.bases.find(({ index }) => base.index < index && index <= end);
  const index = next?.index ?? end;
  // The segment after the next base is included, to check that it continues the one before it.
  const segments = chain.filter(({ first }) => first <= index + 1);
  const start = { backup: base.name, history, base };
  return { ...start, segments, index, revision: next?.revision, isOpenEnded: false, timeMs: undefined };
}

/** Returns a route with the same end that starts at an earlier base, unless the segments do not join them. */
export function rebased(route: Route, base: Base): Route | undefined {
  const end = Math.max(route.segments.at(-1)?.last ?? 0, route.index);
  const chain = chainFrom(route.history!, base.index);
  const segments = chain.slice(0, chain.findIndex(({ last }) => last >= end) + 1 || chain.length);
  const reached = segments.at(-1) ?? { last: base.index, revision: base.revision };
  const moved = { ...route, backup: base.name, base, segments };
  if (reached.last >= end) return moved;
  // A full backup can be ahead of the segments, by entries that a route to a revision does not need.
  const hasRevision = route.isOpenEnded && route.segments.length === 0 && reached.revision === route.revision;
  return hasRevision ? { ...moved, index: reached.last } : undefined;
}

/**
 * Replays a route on a copy of its full backup.
 * @param isWatched whether to yield after each entry that creates a revision, with the time of the next mark
 * @returns the index of the last entry that was applied
 * @throws ArchiveError if the outcome differs from what the members recorded
 */
export async function* replay(
  reader: SegmentReader,
  route: Route,
  replayer: Replayer,
  isWatched: boolean,
): AsyncGenerator<number | undefined, number> {
  let applied = route.base?.index ?? 0;
  for await (const { path, entries, marks } of reader.readChain(route.segments)) {
    let markAt = 0;
    for (const entry of entries) {
      if (entry.index <= applied) continue;
      if (isBeyond(route, replayer, entry)) return checkEnd(route, replayer, applied);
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
  return checkEnd(route, replayer, applied);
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

function checkEnd({ backup, revision, index }: Route, replayer: Replayer, applied: number): number {
  if (applied < index)
    throw new OfflineError(`the archive after ${backup} ends at entry ${applied}, before ${index}`);
  if (revision === undefined || revision === replayer.revision) return applied;
  throw new OfflineError(
    `revision ${revision} cannot be restored: the archive after ${backup} leads to revision ${replayer.revision} at entry ${applied}`,
  );
}
