// Derives from the names of an archive's files what can be restored. It is a pure function of a listing.
//
// A history is one unbroken Raft log. A span is a part of it that can be restored: it starts at a full backup
// and extends as far as the segments follow each other. Between two spans lies a gap.

import { splitEncoding } from "../store/encoding.js";
import {
  type Base,
  byEnd,
  clusterOfArchive,
  type HistoryCause,
  isEmptySegment,
  parseBase,
  parseHistoryId,
  parseSegment,
  type SegmentFile,
} from "./names.js";

/** A full backup can be ahead of the segments for a few seconds. After this long, files are missing. */
const AHEAD_MS_MAX = 60_000;

export interface Point {
  readonly index: number;
  readonly revision: number;
  readonly timeMs: number;
}

export interface Interval {
  readonly from: Point;
  readonly to: Point;
}

export interface History {
  readonly id: string;
  /** In hex. */
  readonly clusterId: string;
  /** "gap" means that writes between the previous history and this one could not be archived. */
  readonly cause: HistoryCause;
  /** The bases whose full backup exists, oldest first. Each has the name that its backup has now. */
  readonly bases: readonly Base[];
  /** All segments, including empty ones and those after a gap, ordered by their last index. */
  readonly segments: readonly SegmentFile[];
  /** Oldest first. Both ends can be restored. */
  readonly spans: readonly Interval[];
  /** Where files are missing. `from` can be restored, and so can `to` if a span starts there. */
  readonly gaps: readonly Interval[];
}

export interface ListedFile {
  /** Relative to the backup location. */
  readonly name: string;
  readonly bytes: number;
}

/**
 * Returns the histories, ordered by cluster and then from oldest to newest. Unknown files are ignored.
 * @param files the full backups, and all files below the archives' directories
 */
export function catalogOf(files: readonly ListedFile[]): History[] {
  // Another program may have compressed or unpacked a backup. While it does so, the new file is incomplete.
  const names = new Set(files.map(({ name }) => name));
  const byPlainName = new Map(files.map(({ name }) => [splitEncoding(name).plainName, name]));
  const fileOf = ({ name }: Base): string | undefined =>
    names.has(name) ? name : byPlainName.get(splitEncoding(name).plainName);
  // Such as a signature, or a copy in an unknown format, beside a segment that can be read.
  const isCompanion = (name: string): boolean => {
    const segment = name.slice(0, name.lastIndexOf(".seg") + ".seg".length);
    return splitEncoding(name).plainName !== segment && byPlainName.has(segment);
  };
  const found = new Map<
    string,
    Omit<History, "spans" | "gaps"> & { bases: Base[]; segments: SegmentFile[] }
  >();
  for (const { name, bytes } of files) {
    const [archive, id = ""] = name.split("/");
    const [clusterId, cause] = [clusterOfArchive(archive), parseHistoryId(id)?.cause];
    if (clusterId === undefined || cause === undefined) continue;
    const key = `${clusterId}/${id}`;
    const history = found.get(key) ?? { id, clusterId, cause, bases: [], segments: [] };
    found.set(key, history);
    const [base, segment] = [parseBase(name), parseSegment(name, bytes)];
    const backup = base && fileOf(base);
    if (base !== undefined && backup !== undefined) history.bases.push({ ...base, name: backup });
    if (segment !== undefined && !isCompanion(name)) history.segments.push(segment);
  }
  return [...found.keys()].sort().map((key) => {
    const history = found.get(key)!;
    history.bases.sort((a, b) => a.index - b.index || a.timeMs - b.timeMs);
    history.segments.sort(byEnd);
    return { ...history, ...coverageOf(history) };
  });
}

/**
 * Returns the segments that hold the entries after `index`, up to the first gap. None of them is empty. They
 * may overlap, so a reader skips the entries that it has already applied.
 */
export function chainFrom({ segments }: Pick<History, "segments">, index: number): SegmentFile[] {
  const chain: SegmentFile[] = [];
  let reached = index;
  for (const segment of segments) {
    if (isEmptySegment(segment) || segment.last <= reached || segment.first > reached + 1) continue;
    chain.push(segment);
    reached = segment.last;
  }
  return chain;
}

function coverageOf(history: Pick<History, "bases" | "segments">): Pick<History, "spans" | "gaps"> {
  const spans: Interval[] = [];
  for (const base of history.bases) {
    const last = spans.at(-1);
    if (last === undefined || base.index > last.to.index)
      spans.push({ from: later(base, base), to: reachOf(history, base) });
    else spans[spans.length - 1] = { from: last.from, to: later(last.to, base) };
  }
  const gaps = between(spans);
  const [end, newest] = [spans.at(-1)?.to, history.segments.at(-1)];
  if (end !== undefined && newest !== undefined && newest.last > end.index)
    gaps.push({ from: end, to: endOf(newest) });
  const hasStopped = newest === undefined || isOverdue(history.bases, newest);
  const lacksFiles = ({ from, to }: Interval): boolean =>
    (newest?.last ?? 0) > from.index || (hasStopped && from.revision < to.revision);
  return { spans, gaps: gaps.filter(lacksFiles) };
}

/** Returns the intervals between consecutive spans. */
export function between(spans: readonly Interval[]): Interval[] {
  return spans.slice(1).map(({ from }, i) => ({ from: spans[i].to, to: from }));
}

/** Whether the segments still lacked the writes of one full backup when a much later one was saved. */
function isOverdue(bases: readonly Base[], newest: SegmentFile): boolean {
  const ahead = bases.filter(({ index, revision }) => index > newest.last && revision > newest.revision);
  return ahead.some(({ timeMs }) => timeMs - ahead[0].timeMs > AHEAD_MS_MAX);
}

function reachOf(history: Pick<History, "segments">, base: Base): Point {
  const reached = chainFrom(history, base.index).at(-1)?.last ?? base.index;
  const covered = history.segments.filter(({ last }) => last <= reached);
  return covered.map(endOf).reduce(later, later(base, base));
}

export function endOf({ last, revision, timeMs }: SegmentFile): Point {
  return { index: last, revision, timeMs };
}

function later(a: Point, b: Point): Point {
  return {
    index: Math.max(a.index, b.index),
    revision: Math.max(a.revision, b.revision),
    timeMs: Math.max(a.timeMs, b.timeMs),
  };
}
