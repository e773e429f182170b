// Decides from an inventory which history or full backup holds a restore point. It is pure. It never guesses
// between histories or clusters, and never passes off an older state as the newest.

import { formatTime } from "#base";
import { OfflineError } from "#offline";
import type { Base, History, Interval } from "../archive/index.js";
import type { Backup } from "../backup-files.js";
import { type Inventory, missingAfter, missingBase, pointText } from "./inventory.js";
import type { RestorePoint } from "./types.js";

/** Two members may briefly write two histories of the same cluster, for example around a gap. */
const OVERLAP_MS = 60_000;

/** Restricts a location to one cluster or history. An empty string is no restriction. */
export interface Selection {
  /** The ID of a history, as `etcdctl backup list` prints it. */
  readonly history?: string;
  /** A cluster ID in hex. */
  readonly clusterId?: string;
}

export interface InHistory {
  readonly history: History;
  readonly span: Interval;
}

/** Where a point is. `undefined` means that no span has this revision, but a full backup still may. */
export type Choice = InHistory | { readonly backup: Backup } | undefined;

/** @throws OfflineError if nothing is left */
export function select(all: Inventory, { history = "", clusterId = "" }: Selection): Inventory {
  const cluster = clusterId.toLowerCase().replace(/^(?:0x)?0*(?=.)/, "");
  const isOfCluster = (one: { clusterId: string }): boolean => cluster === "" || one.clusterId === cluster;
  const histories = all.histories.filter((one) => isOfCluster(one) && (history === "" || one.id === history));
  const backups = all.backups.filter((one) => isOfCluster(one) && (history === "" || isBase(histories, one)));
  if (histories.length + backups.length > 0) return { ...all, histories, backups };
  const wanted = `${history && ` of history ${history}`}${cluster && ` of cluster ${cluster}`}`;
  const hint = wanted && ': "etcdctl backup list" shows what is there';
  throw new OfflineError(`${all.location} contains no backups${wanted}${hint}`);
}

/** @throws OfflineError if the point is ambiguous, or is a time that cannot be restored */
export function choose(inventory: Inventory, point: RestorePoint): Choice {
  if (point === "newest") return newest(inventory);
  const [field, value] =
    "revision" in point ? (["revision", point.revision] as const) : (["timeMs", point.timeMs] as const);
  const found = spansOf(inventory).filter(({ span }) => span.from[field] <= value && value <= span.to[field]);
  const histories = [...new Set(found.map(({ history }) => history))];
  if (histories.length > 1) throw ambiguous(inventory, point, histories.map(lineOfHistory));
  if (found.length > 0 || field === "revision") return found.at(-1);
  // The name of a full backup has its time in whole seconds.
  const backups = inventory.backups.filter(({ madeAt }) => madeAt <= value && value < madeAt + 1000);
  if (backups.length === 0) throw unavailable(inventory, point);
  assertOneCluster(inventory, point, backups);
  return { backup: backups[0] };
}

/** Returns the newest base from which the point can be reached, or else the first one of its span. */
export function baseFor({ history, span }: InHistory, point: RestorePoint): Base {
  const bases = history.bases.filter(({ index }) => span.from.index <= index && index <= span.to.index);
  const isBefore = (base: Base): boolean =>
    point === "newest" ||
    ("revision" in point ? base.revision <= point.revision : base.timeMs <= point.timeMs);
  return bases.findLast(isBefore) ?? bases[0];
}

/** Returns the full backups that belong to no history, newest first. */
export function loneBackups({ backups, histories }: Inventory): Backup[] {
  return backups.filter((backup) => !isBase(histories, backup));
}

/** @throws OfflineError if the backups are of several clusters */
export function assertOneCluster(
  inventory: Inventory,
  point: RestorePoint,
  backups: readonly Backup[],
): void {
  const lines = linesOfBackups(backups);
  if (lines.length > 1) throw ambiguous(inventory, point, lines);
}

/** A point that can be restored. The revision of a full backup is unknown until it is opened. */
export interface KnownPoint {
  readonly revision?: number;
  readonly timeMs?: number;
  readonly text: string;
}

/** Returns the error for a point that is in a gap or beyond either end. */
export function unavailable(
  inventory: Inventory,
  point: Exclude<RestorePoint, "newest">,
  opened: readonly KnownPoint[] = [],
): OfflineError {
  const [field, value] =
    "revision" in point ? (["revision", point.revision] as const) : (["timeMs", point.timeMs] as const);
  const ends = spansOf(inventory).flatMap(({ history, span }) =>
    [span.from, span.to].map((end) => ({ ...end, text: `${pointText(end)} (history ${history.id})` })),
  );
  const lone = loneBackups(inventory).map(({ name, madeAt }) => ({
    timeMs: madeAt,
    text: `${formatTime(madeAt)} (${name})`,
  }));
  const known: KnownPoint[] = [...ends, ...lone, ...opened];
  const sorted = known.filter((one) => one[field] !== undefined).sort((a, b) => a[field]! - b[field]!);
  const before = sorted.findLast((one) => one[field]! < value);
  const after = sorted.find((one) => one[field]! > value);
  const nearest = [before, after].flatMap((one) => one?.text ?? []);
  const where = !before ? "before the oldest state" : after ? "in a gap" : "after the newest state";
  const missing = inventory.histories.flatMap((history) => {
    if (history.spans.length === 0) return missingBase(inventory, history);
    const gaps = history.gaps.filter(({ from, to }) => from[field] <= value && value <= to[field]);
    return gaps.map(({ from }) => missingAfter(history, from.index));
  });
  const cause = [...(nearest.length > 0 && missing.length === 0 ? [`it is ${where}`] : []), ...missing];
  const hint = [
    "",
    ". The nearest point that can be restored is ",
    ". The nearest points that can be restored are ",
  ];
  return new OfflineError(
    `${inventory.location} does not have ${wantedText(point)}: ${cause.join("; ")}${hint[nearest.length]}${nearest.join(" and ")}`,
  );
}

/** A history, or the full backups of one cluster. */
interface Line {
  readonly clusterId: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly of: { readonly history: History } | { readonly backup: Backup };
}

function newest(inventory: Inventory): Choice {
  const lines = [...inventory.histories.map(lineOfHistory), ...linesOfBackups(loneBackups(inventory))];
  // Of two histories that end at the same time, the later one comes first.
  const [line, ...others] = lines.reverse().sort((a, b) => b.endMs - a.endMs);
  // A cluster that replaced another one is plainly the one meant. Two that ran side by side are not.
  const rivals = others.filter(({ clusterId, endMs, of }) =>
    clusterId === line.clusterId
      ? "history" in of && "history" in line.of && endMs > line.startMs + OVERLAP_MS
      : endMs >= line.startMs,
  );
  if (rivals.length > 0) throw ambiguous(inventory, "newest", [line, ...rivals]);
  if ("backup" in line.of) return line.of;
  const { history } = line.of;
  const span = history.spans.at(-1);
  if (span !== undefined && (history.segments.at(-1)?.last ?? 0) <= span.to.index) return { history, span };
  const cause = span === undefined ? missingBase(inventory, history) : missingAfter(history, span.to.index);
  const [older] = spansOf(inventory).sort((a, b) => b.span.to.timeMs - a.span.to.timeMs);
  const [backup] = inventory.backups;
  const remedy =
    older === undefined
      ? backup && `. The newest full backup is ${backup.name}`
      : `. The newest point that can be restored is ${pointText(older.span.to)}: ask for that revision, with --history ${older.history.id}`;
  throw new OfflineError(`the newest state in ${inventory.location} is incomplete: ${cause}${remedy ?? ""}`);
}

function lineOfHistory(history: History): Line {
  const times = [...history.bases, ...history.segments].map(({ timeMs }) => timeMs).sort((a, b) => a - b);
  return { clusterId: history.clusterId, startMs: times[0] ?? 0, endMs: times.at(-1) ?? 0, of: { history } };
}

/** @param backups newest first */
function linesOfBackups(backups: readonly Backup[]): Line[] {
  return [...new Set(backups.map(({ clusterId }) => clusterId))].map((clusterId) => {
    const own = backups.filter((backup) => backup.clusterId === clusterId);
    return { clusterId, startMs: own[own.length - 1].madeAt, endMs: own[0].madeAt, of: { backup: own[0] } };
  });
}

function ambiguous({ location }: Inventory, point: RestorePoint, lines: readonly Line[]): OfflineError {
  const choices = lines.map(({ clusterId, startMs, endMs, of }) => {
    const flag = "history" in of ? `--history ${of.history.id}` : `--cluster-id ${clusterId}`;
    return `${flag} (cluster ${clusterId}, ${formatTime(startMs)} to ${formatTime(endMs)})`;
  });
  return new OfflineError(
    `${wantedText(point)} is ambiguous, because ${location} has it for several histories or clusters: choose ${choices.join(" or ")}`,
  );
}

function spansOf({ histories }: Inventory): InHistory[] {
  return histories.flatMap((history) => history.spans.map((span) => ({ history, span })));
}

function isBase(histories: readonly History[], { name }: Backup): boolean {
  return histories.some(({ bases }) => bases.some((base) => base.name === name));
}

function wantedText(point: RestorePoint): string {
  if (point === "newest") return "the newest state";
  return "revision" in point ? `revision ${point.revision}` : `the state at ${formatTime(point.timeMs)}`;
}
