// Lists what a backup location holds, and describes it: the spans that can be restored, and the gaps. Only
// the names of files are read, so no private key is needed.

import { errorCode, errorText, formatTime } from "#base";
import {
  type Base,
  between,
  catalogOf,
  endOf,
  type History,
  type Interval,
  isEmptySegment,
  listLocation,
  type Point,
  parseBase,
} from "../archive/index.js";
import { type Backup, backupOf, isCopy, lookalikeOf, stemOf } from "../backup-files.js";
import { type Labels, lineageOfArchive, loadLabels, NO_LABELS } from "../labels.js";
import { type BackupStore, isDenied, splitEncoding, withStore } from "../store/index.js";

export interface Inventory {
  readonly location: string;
  /** All full backups, newest first. */
  readonly backups: readonly Backup[];
  /** The full backups that exist only in an unknown format, such as NAME.db.zst, newest first. */
  readonly converted: readonly Backup[];
  readonly histories: readonly History[];
  /** The bases whose full backup is missing, ordered by index. */
  readonly lostBases: readonly Base[];
  readonly labels: Labels;
  /** Set if the labels can never be listed, as for lack of permission. The backups can be restored without them. */
  readonly warning: string | undefined;
  /** Set if the backups were selected for a running cluster. */
  readonly running?: RunningCluster | undefined;
}

/**
 * The identity of a running cluster, by which its backups are told from those of others.
 * @inline
 */
export interface RunningCluster {
  /** The cluster ID in hex. */
  readonly clusterId: string;
  /** Its history ID, and then those of its ancestors, the parent first. Empty if it has none. */
  readonly historyIds: readonly string[];
}

/** A part of a history that can be restored, or a gap, which cannot. */
export interface Period {
  readonly kind: "span" | "gap";
  readonly clusterId: string;
  /** The name of the archive's directory. */
  readonly history: string;
  readonly historyId: string | undefined;
  readonly from: Point;
  readonly to: Point;
}

export async function loadInventory(store: BackupStore): Promise<Inventory> {
  const files = await listLocation(store);
  const backups = files.flatMap(({ name, bytes }) => backupOf(name, bytes) ?? []);
  const names = new Set(backups.map(({ name }) => splitEncoding(name).plainName));
  const bases = files.flatMap(({ name }) => parseBase(name) ?? []);
  const stems = new Set(backups.map(({ name }) => stemOf(name)));
  const converted = files
    .flatMap(({ name, bytes }) => lookalikeOf(name, bytes) ?? [])
    .filter((file) => isCopy(file) && !stems.has(stemOf(file.name)));
  let warning: string | undefined;
  const labels = await loadLabels(store).catch((error: unknown) => {
    // After a timeout or a server error, a retry is better than a restore of the wrong cluster.
    if (!isDenied(error) && errorCode(error) !== "ENOTDIR") throw error;
    warning = `backups with different history IDs cannot be told apart, because their labels cannot be listed: ${errorText(error)}`;
    return NO_LABELS;
  });
  return {
    labels,
    warning,
    location: store.location,
    backups: backups.sort((a, b) => b.madeAt - a.madeAt),
    converted: converted.sort((a, b) => b.madeAt - a.madeAt),
    histories: catalogOf(files),
    lostBases: bases
      .filter(({ name }) => !names.has(splitEncoding(name).plainName))
      .sort((a, b) => a.index - b.index),
  };
}

/** @param location a directory, or s3://BUCKET/PREFIX */
export function inventoryOf(location: string): Promise<Inventory> {
  return withStore(location, loadInventory);
}

/** Returns the names of the backups, bases and segments. */
export function filesOf({ backups, histories }: Inventory): string[] {
  const paths = histories.flatMap(({ bases, segments }) => [...bases, ...segments].map(({ path }) => path));
  return [...backups.map(({ name }) => name), ...paths];
}

/** Returns the inventory of some of the files. */
export function restricted(inventory: Inventory, keeps: (name: string) => boolean): Inventory {
  const files = filesOf(inventory).flatMap((name) => (keeps(name) ? { name, bytes: 0 } : []));
  const backups = inventory.backups.filter(({ name }) => keeps(name));
  return { ...inventory, backups, histories: catalogOf(files) };
}

/** Returns the spans and gaps of all histories, newest first. */
export function periodsOf({ histories, labels }: Pick<Inventory, "histories" | "labels">): Period[] {
  const periods: Period[] = [];
  for (const { id: history, clusterId, cause, spans, gaps, segments } of histories) {
    const of = { clusterId, history, historyId: lineageOfArchive(labels, clusterId, history)?.id };
    const previous = periods.findLast((one) => one.kind === "span" && one.clusterId === clusterId);
    const own: Period[] = [
      ...spans.map(({ from, to }) => ({ kind: "span" as const, ...of, from, to })),
      ...gaps.map(({ from, to }) => ({ kind: "gap" as const, ...of, from, to })),
    ].sort((a, b) => a.from.index - b.from.index);
    if (previous !== undefined && spans.length > 0) {
      const isSameLog = of.historyId !== undefined && of.historyId === previous.historyId;
      if (cause === "gap" || (isSameLog && previous.to.revision < spans[0].from.revision)) {
        const ended = histories.find((one) => one.clusterId === clusterId && one.id === previous.history)!;
        for (const interval of unreached(ended)) periods.push({ ...previous, kind: "gap", ...interval });
        periods.push({ kind: "gap", ...of, from: previous.to, to: spans[0].from });
      }
    }
    if (spans.length === 0 && segments.length > 0) {
      const [from, to] = [segments[0], segments[segments.length - 1]].map(endOf);
      periods.push({ kind: "gap", ...of, from, to });
    }
    periods.push(...own);
  }
  return periods.reverse().sort((a, b) => b.to.timeMs - a.to.timeMs || b.from.timeMs - a.from.timeMs);
}

/** Returns the writes before the full backups that are ahead of the segments, unless they are known gaps. */
function unreached({ spans, gaps }: History): Interval[] {
  const known = new Set(gaps.map(({ from }) => from.index));
  return between(spans).filter(({ from, to }) => from.revision < to.revision && !known.has(from.index));
}

/** Returns one message for each file or run of files that a listing lacks. */
export function missingFiles(inventory: Inventory): string[] {
  return inventory.histories.flatMap((history) => {
    if (history.spans.length === 0)
      return isSuperseded(history, inventory) ? [] : missingBase(inventory, history);
    // Retention deletes the oldest full backup first, and then the file that refers to it.
    const lost = inventory.lostBases.filter(
      ({ path, index }) => path.includes(`/${history.id}/`) && index > history.spans[0].from.index,
    );
    return [
      ...lost.map(({ name, path }) => `the full backup ${name}, to which ${path} refers, is missing`),
      ...history.gaps.map(({ from }) => missingAfter(history, from.index)),
    ];
  });
}

/** Two members can each begin a directory at the same time. They then both continue one of the two. */
function isSuperseded({ id, clusterId, segments }: History, { histories, lostBases }: Inventory): boolean {
  const tip = segments.at(-1);
  if (tip === undefined || !segments.every(isEmptySegment)) return false;
  if (lostBases.some(({ path }) => path.includes(`/${id}/`))) return false;
  return histories.some(
    (other) => other.clusterId === clusterId && other.spans.some(({ to }) => to.timeMs > tip.timeMs),
  );
}

/** Says which files a gap of a history lacks. @param index the last entry before the gap */
export function missingAfter({ bases, segments }: History, index: number): string {
  const text = (last: number, next: string): string =>
    `the segments with the entries ${index + 1} to ${last} are missing before ${next}`;
  const segment = segments.find(({ last }) => last > index);
  if (segment !== undefined) return text(segment.first - 1, segment.path);
  const base = bases.find((one) => one.index > index)!;
  return text(base.index, base.name);
}

/** Says why a history has no span. */
export function missingBase({ converted, lostBases }: Inventory, { id }: History): string {
  const lost = lostBases.findLast(({ path }) => path.includes(`/${id}/`));
  if (lost === undefined) return `the archive directory ${id} has no full backup yet`;
  const copy = converted.find(({ name }) => stemOf(name) === stemOf(lost.name));
  const problem = copy === undefined ? "is missing" : "is in an unknown format: convert it back";
  return `the full backup ${(copy ?? lost).name}, which the archive directory ${id} needs, ${problem}`;
}

export function pointText({ revision, timeMs }: Pick<Point, "revision" | "timeMs">): string {
  return `revision ${revision} at ${formatTime(timeMs)}`;
}

/** Returns the gaps that have writes, unless another directory of the same history has those. */
export function lossesIn(periods: readonly Period[]): Period[] {
  const covers = (span: Period, gap: Period): boolean =>
    span.clusterId === gap.clusterId &&
    span.historyId === gap.historyId &&
    span.from.index <= gap.from.index &&
    gap.to.index <= span.to.index;
  const spans = periods.filter(({ kind }) => kind === "span");
  return periods.filter(
    (one) =>
      one.kind === "gap" && one.from.revision < one.to.revision && !spans.some((span) => covers(span, one)),
  );
}
