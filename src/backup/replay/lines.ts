// Decides whether the backups at one location can be taken for those of one cluster. It is pure. A cluster ID
// does not prove that, because a cluster that starts again on empty disks keeps its ID. History IDs do. For
// backups without one, revisions and times are the only evidence. Nor does one history ID prove one log, because
// a disk that was rolled back keeps it. So the dates count only as long as the indexes agree with them.

import { formatTime } from "#base";
import type { History } from "../archive/index.js";
import { type Backup, stemOf } from "../backup-files.js";
import {
  indexOfBackup,
  type Labels,
  type Lineage,
  lineageOfArchive,
  lineageOfBackup,
  type Origin,
} from "../labels.js";
import type { Inventory } from "./inventory.js";
import type { RestorePoint } from "./types.js";

/** Two members may briefly write two histories of the same cluster, for example around a gap. */
const OVERLAP_MS = 60_000;
/** The name of a full backup has its time in whole seconds. */
export const NAME_RESOLUTION_MS = 1000;

/**
 * An archived history, or full backups of one cluster and history ID that belong to no archive, and whose
 * indexes rise with their dates.
 */
export interface Line {
  readonly clusterId: string;
  readonly lineage: Lineage | undefined;
  readonly startMs: number;
  readonly endMs: number;
  /** The index of the last entry, if the names have it. */
  readonly lastIndex: number | undefined;
  /** Whether a member with the same history ID has found that this is not its log. */
  readonly hasDiverged: boolean;
  readonly history: History | undefined;
  /** Newest first; empty for an archived history. */
  readonly backups: readonly Backup[];
}

export function linesOf(inventory: Inventory): Line[] {
  const { histories, labels } = inventory;
  const diverged = new Set(labels.diverged.map(({ clusterId, name }) => `${clusterId} ${name}`));
  const lines = histories.map((history): Line => {
    const times = [...history.bases, ...history.segments].map(({ timeMs }) => timeMs).sort((a, b) => a - b);
    const { clusterId, id } = history;
    const lineage = lineageOfArchive(labels, clusterId, id);
    const [startMs, endMs] = [times[0] ?? 0, times.at(-1) ?? 0];
    const lastIndex = Math.max(history.bases.at(-1)?.index ?? 0, history.segments.at(-1)?.last ?? 0);
    const hasDiverged = diverged.has(`${clusterId} ${id}`);
    return { clusterId, lineage, startMs, endMs, lastIndex, hasDiverged, history, backups: [] };
  });
  // For each kind of backup, the line that an older one may continue, and the lowest index in it.
  const open = new Map<string, { readonly at: number; readonly firstIndex: number | undefined }>();
  for (const backup of loneBackups(inventory)) {
    const { clusterId, madeAt, name } = backup;
    const lineage = lineageOfBackup(labels, name);
    const [index, hasDiverged] = [indexOfBackup(labels, name), diverged.has(`${clusterId} ${stemOf(name)}`)];
    const key = `${clusterId} ${lineage?.id} ${hasDiverged}`;
    const last = open.get(key);
    const joined = isAbove(index, last?.firstIndex) ? undefined : last;
    const at = joined?.at ?? lines.length;
    const newer = lines.at(at) ?? { clusterId, lineage, endMs: madeAt, hasDiverged, history: undefined };
    const { lastIndex = index, backups = [] } = lines.at(at) ?? {};
    lines[at] = { ...newer, startMs: madeAt, lastIndex, backups: [...backups, backup] };
    open.set(key, { at, firstIndex: index ?? joined?.firstIndex });
  }
  return lines;
}

/** Returns the lines of the backups in an unknown format. They cannot be read, but show who has written here. */
export function convertedLinesOf(inventory: Inventory): Line[] {
  return linesOf({ ...inventory, backups: inventory.converted, histories: [] });
}

/** Returns the full backups that belong to no archived history, newest first. */
export function loneBackups({ backups, histories }: Inventory): Backup[] {
  return backups.filter((backup) => !histories.some((history) => hasBase(history, backup)));
}

export function hasBase({ bases }: History, { name }: Pick<Backup, "name">): boolean {
  return bases.some((base) => base.name === name);
}

export function hasBackup({ history, backups }: Line, backup: Pick<Backup, "name">): boolean {
  return history === undefined ? backups.some(({ name }) => name === backup.name) : hasBase(history, backup);
}

/** Returns the other lines that the operator may mean, although `line` has the point. */
export function rivalsOf(
  inventory: Inventory,
  lines: readonly Line[],
  line: Line,
  point: RestorePoint,
): Line[] {
  const isRival = (other: Line): boolean => {
    if (point === "newest" && other.clusterId === line.clusterId && wroteBeside(other, line)) return true;
    // A running cluster has selected its own backups, and checks them against its keys.
    if (inventory.running !== undefined) return false;
    if (point === "newest" && mayBeNewer(other, line)) return true;
    const own = (of: Line): Line[] => lines.filter(({ clusterId }) => clusterId === of.clusterId);
    if (other.clusterId !== line.clusterId && overlap(own(line), own(other))) return true;
    if (other.lineage !== undefined && other.endMs < line.endMs && isUnidentified(inventory.labels, line))
      return true;
    if (!areUnrelated(inventory.labels, line, other)) return false;
    if (overlap([line], [other]) || (point !== "newest" && "revision" in point)) return true;
    // An empty cluster that came after this data, and is gone again, has no claim to a time that it lacks.
    const isKin = (one: Line): boolean => one === line || shareHistory(line, one);
    return !lines.some((one) => isKin(one) && one.startMs < other.startMs);
  };
  return lines.filter((other) => other !== line && isRival(other));
}

/** Returns the line of a backup, and those that may have replaced it, whose clients it therefore shares. */
export function successorsOf(inventory: Inventory, backup: string): Line[] {
  const lines = linesOf(inventory);
  const line = lines.find((one) => hasBackup(one, { name: backup }))!;
  // Unless the oldest known ancestor is a bootstrap, it began with data without an ID, which may be any file's.
  const mayDescend = (other: Line): boolean => {
    const root = rootOf(inventory.labels, other);
    return (root !== undefined && root.cause !== "bootstrap") || !areUnrelated(inventory.labels, line, other);
  };
  return [...lines, ...convertedLinesOf(inventory)].filter(
    (other) =>
      other === line || shareHistory(line, other) || (other.startMs > line.endMs && mayDescend(other)),
  );
}

/** Whether an upgrade or a force gave a line its first known ID, so that no label says where its data is from. */
export function hasUnknownOrigin(labels: Labels, line: Line): boolean {
  const cause = rootOf(labels, line)?.cause;
  return cause === "upgrade" || cause === "force-new-cluster";
}

/** Says how to choose each line. */
export function choicesText(lines: readonly Line[]): string {
  const choices = lines.map((line) => {
    const { clusterId, startMs, endMs, history, lineage, backups } = line;
    const isAlone = lines.every((other) => other === line || other.clusterId !== clusterId);
    const isShared = lines.some((other) => other !== line && other.lineage?.id === lineage?.id);
    const id = history?.id ?? (isShared ? undefined : lineage?.id);
    const flag = isAlone
      ? `--cluster-id ${clusterId}`
      : id
        ? `--history ${id}`
        : `the file ${backups[0].name}`;
    const end = history?.spans.at(-1)?.to.revision;
    const entry = line.lastIndex === undefined ? "" : `, up to entry ${line.lastIndex}`;
    const reach = end === undefined ? entry : `, up to revision ${end}`;
    return `${flag} (cluster ${clusterId}, ${formatTime(startMs)} to ${formatTime(endMs)}${reach})`;
  });
  return choices.join(" or ");
}

/** Whether there is evidence that neither line began with the other's data. */
export function areUnrelated(labels: Labels, a: Line, b: Line): boolean {
  if (a.lineage !== undefined && b.lineage !== undefined) return !shareHistory(a, b);
  const [earlier, later] = a.startMs <= b.startMs ? [a, b] : [b, a];
  const root = rootOf(labels, later);
  // A new cluster can save a backup before it has its ID, but then labels that backup again (keeper.ts).
  if (root?.cause === "bootstrap") return earlier.endMs < root.createdMs;
  const [before, after] = [revisionsOf(earlier), revisionsOf(later)];
  if (before === undefined || after === undefined || later.history?.cause !== "new") return false;
  return (after.first === 1 && before.last > 1) || after.last < before.first;
}

/** Whether the labels show that two lines are not one log, although one may descend from the other. */
export function areDistinct({ lineage: a }: Line, { lineage: b }: Line): boolean {
  return a !== undefined && b !== undefined && a.id !== b.id;
}

/** Whether two lines have the same IDs, but their labels or the order of their backups show two logs. */
export function mayHaveForked(a: Line, b: Line): boolean {
  if (a === b || !haveSameIds(a, b)) return false;
  return a.hasDiverged || b.hasDiverged || (a.history === undefined && b.history === undefined);
}

/** Whether a backup of the same history has entries after the end of a line. */
export function isBeyond(labels: Labels, { clusterId, name }: Backup, line: Line): boolean {
  const isSame = haveSameIds({ clusterId, lineage: lineageOfBackup(labels, name) }, line);
  return isSame && isAbove(indexOfBackup(labels, name), line.lastIndex);
}

/**
 * Whether `other` has writes that `line` lacks, although it is dated earlier. Either a clock was wrong or a disk
 * was rolled back, and only the operator knows which writes count.
 */
function mayBeNewer(other: Line, line: Line): boolean {
  if (line.lineage !== undefined && other.lineage?.ancestors.includes(line.lineage.id)) return true;
  if (!haveSameIds(other, line)) return false;
  if (other.hasDiverged || line.hasDiverged) return true;
  // Without a history ID, an archive may be from before a restore, after which the indexes start again.
  const isComparable = line.lineage !== undefined || mayHaveForked(other, line);
  return isComparable && isAbove(other.lastIndex, line.lastIndex);
}

export function haveSameIds(a: Pick<Line, "clusterId" | "lineage">, b: Line): boolean {
  return a.clusterId === b.clusterId && a.lineage?.id === b.lineage?.id;
}

function isAbove(index: number | undefined, other: number | undefined): boolean {
  return index !== undefined && other !== undefined && index > other;
}

/** Whether another log was still written after `line` had begun. */
function wroteBeside(other: Line, line: Line): boolean {
  const overlapMs = other.endMs - line.startMs;
  if (other.history !== undefined && line.history !== undefined) return overlapMs > OVERLAP_MS;
  return areDistinct(other, line) && overlapMs >= NAME_RESOLUTION_MS;
}

/**
 * Whether a label says that the cluster had no history ID. It gets one only once all its members have responded,
 * so a majority that starts on empty disks has none, and nothing shows where its data came from.
 */
function isUnidentified(labels: Labels, { lineage, history, backups }: Line): boolean {
  const newest = history?.bases.at(-1) ?? backups.at(0);
  if (lineage !== undefined || newest === undefined) return false;
  return labels.backups.some(({ backup, id }) => id === undefined && stemOf(backup) === stemOf(newest.name));
}

function rootOf({ histories }: Labels, { lineage }: Line): Origin | undefined {
  const rootId = lineage?.ancestors.at(-1) ?? lineage?.id;
  return histories.find(({ id }) => id === rootId);
}

export function shareHistory({ lineage: a }: Line, { lineage: b }: Line): boolean {
  if (a === undefined || b === undefined) return false;
  return [a.id, ...a.ancestors].some((id) => id === b.id || b.ancestors.includes(id));
}

function revisionsOf({ history }: Line): { first: number; last: number } | undefined {
  const [first, last] = [history?.spans.at(0), history?.spans.at(-1)];
  return first && last && { first: first.from.revision, last: last.to.revision };
}

function overlap(a: readonly Line[], b: readonly Line[]): boolean {
  const startsInTime = (some: readonly Line[], others: readonly Line[]): boolean =>
    some.some(({ startMs }) => others.some(({ endMs }) => startMs <= endMs));
  return startsInTime(a, b) && startsInTime(b, a);
}
