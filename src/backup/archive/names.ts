// Formats and parses the names of the archive's files (docs/formats/archive.md). A member cannot read what it
// has encrypted, so the names hold everything that it needs to continue the archive and to apply retention.
//
//   archive-CLUSTER/HISTORY/base-INDEX-REVISION-TIME-BACKUP.ref
//   archive-CLUSTER/HISTORY/GROUP/SEQUENCE-FIRST-LAST-REVISION-TIME-CHECKSUM-WRITER.seg[.gz][.age]

/** The number of sequence numbers in one directory. It bounds the listing that finds the archive's end. */
export const GROUP_SEGMENTS = 200;

const ARCHIVE = /^archive-([0-9a-f]+)$/;
const HISTORY = /^(\d{6,})-(new|gap)-[0-9a-f]{8}$/;
const GROUP = /^\d{8,}$/;
const BASE = /^base-(\d+)-(\d+)-(\d+)-(etcd-.+)\.ref(?:\.[a-z0-9]+)*$/;
// A segment that another program has compressed must not look absent. Checksums, such as NAME.seg.md5, are no segments.
const SEGMENT =
  /^(\d+)-(\d+)-(\d+)-(\d+)-(\d+)-([0-9a-f]{16})-([0-9a-f]+)\.seg(?:\.(?:[a-z]+|bz2|lz4|7z|Z))*$/;

/** Why a history began: with a new or restored cluster, or because no log had the next entry any more. */
export type HistoryCause = "new" | "gap";

/** A full backup from which a history can be replayed. */
export interface Base {
  /** The path of the file that refers to the backup. */
  readonly path: string;
  /** The name of the full backup. */
  readonly name: string;
  /** The index of the last entry whose effect the backup contains. */
  readonly index: number;
  readonly revision: number;
  /** The backup contains no write that came after this time, in milliseconds since 1970. */
  readonly timeMs: number;
}

/** What the name of a segment says. */
export interface SegmentFacts {
  readonly sequence: number;
  /** The index of the first entry. It is `last + 1` in an empty segment, which only advances the time. */
  readonly first: number;
  readonly last: number;
  /** The revision after entry `last`. It is a lower bound in the segments of a backlog, but the final one. */
  readonly revision: number;
  /** Everything that was committed before this time has an index of at most `last`. */
  readonly timeMs: number;
  /** The `entryChecksum` of entry `last`. */
  readonly checksum: string;
  /** The ID of the member that wrote the segment, in hex. */
  readonly writer: string;
}

export interface SegmentFile extends SegmentFacts {
  /** Relative to the backup location, with the suffixes of compression and encryption. */
  readonly path: string;
  readonly bytes: number;
}

/** @param clusterId in hex */
export function archiveDirectory(clusterId: string): string {
  return `archive-${clusterId}`;
}

/** Returns the cluster ID in the name of an archive's directory, or undefined for any other name. */
export function clusterOfArchive(path: string): string | undefined {
  return ARCHIVE.exec(path)?.[1];
}

/** @param suffix the first 32 bits of the history ID, or random ones if the cluster has none */
export function historyId(number: number, cause: HistoryCause, suffix: number): string {
  return `${padded(number, 6)}-${cause}-${suffix.toString(16).padStart(8, "0")}`;
}

export function parseHistoryId(id: string): { number: number; cause: HistoryCause } | undefined {
  const found = HISTORY.exec(id);
  return found === null ? undefined : { number: Number(found[1]), cause: found[2] as HistoryCause };
}

export function isGroup(path: string): boolean {
  return GROUP.test(lastPart(path));
}

/** @param directory that of the history */
export function basePath(directory: string, { index, revision, timeMs, name }: Omit<Base, "path">): string {
  return `${directory}/base-${index}-${revision}-${timeMs}-${name}.ref`;
}

export function parseBase(path: string): Base | undefined {
  const found = BASE.exec(lastPart(path));
  if (found === null) return undefined;
  const [index, revision, timeMs] = found.slice(1, 4).map(Number);
  return { path, name: found[4], index, revision, timeMs };
}

/** Returns the path without the suffixes of compression and encryption. */
export function segmentPath(directory: string, facts: SegmentFacts): string {
  const { sequence, first, last, revision, timeMs, checksum, writer } = facts;
  const group = padded(Math.floor(sequence / GROUP_SEGMENTS), 8);
  const name = [padded(sequence, 10), first, last, revision, timeMs, checksum, writer].join("-");
  return `${directory}/${group}/${name}.seg`;
}

export function parseSegment(path: string, bytes: number): SegmentFile | undefined {
  const found = SEGMENT.exec(lastPart(path));
  if (found === null) return undefined;
  const [sequence, first, last, revision, timeMs] = found.slice(1, 6).map(Number);
  return { path, bytes, sequence, first, last, revision, timeMs, checksum: found[6], writer: found[7] };
}

export function isEmptySegment({ first, last }: SegmentFacts): boolean {
  return first > last;
}

export function endsGroup({ sequence }: SegmentFacts): boolean {
  return (sequence + 1) % GROUP_SEGMENTS === 0;
}

/** Orders segments by how far they reach. */
export function byEnd(a: SegmentFacts, b: SegmentFacts): number {
  return a.last - b.last || a.timeMs - b.timeMs || a.writer.localeCompare(b.writer);
}

export function lastPart(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

function padded(value: number, digits: number): string {
  return String(value).padStart(digits, "0");
}
