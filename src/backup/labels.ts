// Labels say which history the files at a backup location belong to (docs/formats/archive.md). They are empty
// files, and their names hold everything, so that they need neither a private key nor the permission to read.
// They are in a hidden directory, because scripts and older releases rely on the names of all other files.
//
//   .histories/history-CLUSTER-ID-CAUSE-CREATED[-ANCESTOR]...    where a history came from
//   .histories/backup-CLUSTER-TIME-ID-SPAN-NONCE[-INDEX[.tTERM]] the history of etcd-CLUSTER-TIME.db
//   .histories/archive-CLUSTER-DIRECTORY-ID                      that of a directory that is not named after it
//   .histories/diverged-CLUSTER-NAME                             a backup or directory that is not of the same
//                                                                log as all others with its history ID

import { byStem, stemOf } from "./backup-files.js";
import type { BackupStore } from "./store/index.js";

export const LABELS_DIRECTORY = ".histories";

/** More ancestors would not fit into a file name. The labels of these ancestors name the earlier ones. */
const ANCESTORS_IN_NAME = 8;
/** Stands for the ID while a cluster has none. */
const NO_ID = "none";

// Another program may have compressed a label, which adds a suffix.
const HISTORY = /^history-([0-9a-f]+)-([0-9a-f]{16})-([a-z-]+)-(\d+)((?:-[0-9a-f]{16})*)(?:\..*)?$/;
const BACKUP =
  /^backup-([0-9a-f]+)-(\d{8}T\d{6}Z)-([0-9a-f]{16}|none)-(\d+)-([0-9a-f]+)(?:-(\d+)(?:\.t(\d+))?)?(?:\..*)?$/;
const ARCHIVE = /^archive-([0-9a-f]+)-(\d+-[a-z]+-[0-9a-f]{8})-([0-9a-f]{16})(?:\..*)?$/;
const DIVERGED = /^diverged-([0-9a-f]+)-([^.]+)(?:\..*)?$/;

/** A history, and those that it descends from. */
export interface Lineage {
  readonly id: string;
  /** The parent first. */
  readonly ancestors: readonly string[];
}

/** How a history began. */
export interface Origin extends Lineage {
  readonly cause: string;
  readonly createdMs: number;
  /** Only the members of a history know this. Its label does not have it. */
  readonly parentIndex?: number | undefined;
}

interface Label {
  /** Relative to the backup location. */
  readonly path: string;
  /** In hex. */
  readonly clusterId: string;
}

export interface HistoryLabel extends Label, Origin {}

export interface BackupLabel extends Label {
  /** The name of the backup up to `.db`. */
  readonly backup: string;
  /** Undefined if the cluster had no history ID. */
  readonly id: string | undefined;
  /** The writer's --backup-keep times its --backup-interval. */
  readonly spanMs: number;
  /** Random hex digits, which tell apart the labels of members that want the same name. */
  readonly nonce: string;
  /** The index of the last entry in the backup, if it is known. */
  readonly index?: number | undefined;
  /** The term of that entry. It is a suffix of the name, which earlier releases ignore. */
  readonly term?: number | undefined;
}

export interface ArchiveLabel extends Label {
  /** Such as 000001-new-5f3a9c01. */
  readonly directory: string;
  readonly id: string;
}

export interface DivergedLabel extends Label {
  /** The stem of a backup, or the name of a directory of the archive. */
  readonly name: string;
}

export interface Labels {
  readonly histories: readonly HistoryLabel[];
  readonly backups: readonly BackupLabel[];
  readonly archives: readonly ArchiveLabel[];
  readonly diverged: readonly DivergedLabel[];
}

export const NO_LABELS: Labels = { histories: [], backups: [], archives: [], diverged: [] };

/** Lists the labels at a location. @param clusterId in hex; undefined lists those of all clusters */
export async function loadLabels(store: Pick<BackupStore, "list">, clusterId?: string): Promise<Labels> {
  const paths = (await store.list(LABELS_DIRECTORY)).map(({ name }) => name);
  return labelsOf(paths, clusterId);
}

/** @param paths relative to the location; those that are no labels, or are of another cluster, are ignored */
export function labelsOf(paths: readonly string[], onlyCluster?: string): Labels {
  const inside = paths.filter((path) => path.startsWith(`${LABELS_DIRECTORY}/`));
  const parse = <T>(pattern: RegExp, fieldsOf: (parts: string[]) => T): (Label & T)[] =>
    inside.flatMap((path) => {
      const parts = pattern.exec(path.slice(LABELS_DIRECTORY.length + 1))?.slice(1);
      if (parts === undefined || (onlyCluster !== undefined && parts[0] !== onlyCluster)) return [];
      return [{ path, clusterId: parts[0], ...fieldsOf(parts) }];
    });
  return {
    histories: parse(HISTORY, ([, id, cause, created, ancestors]) => ({
      id,
      cause,
      createdMs: Number(created),
      ancestors: ancestors.split("-").slice(1),
    })),
    backups: parse(BACKUP, ([clusterId, time, id, span, nonce, index, term]) => ({
      backup: `etcd-${clusterId}-${time}.db`,
      id: id === NO_ID ? undefined : id,
      spanMs: Number(span),
      nonce,
      index: index === undefined ? undefined : Number(index),
      term: term === undefined ? undefined : Number(term),
    })),
    archives: parse(ARCHIVE, ([, directory, id]) => ({ directory, id })),
    diverged: parse(DIVERGED, ([, name]) => ({ name })),
  };
}

/**
 * Returns undefined if no label has the backup's history, or if labels contradict each other.
 * @param name with any suffix
 */
export function lineageOfBackup(labels: Labels, name: string): Lineage | undefined {
  return onlyLineage(labels, idsOfBackup(labels, name));
}

/** Callers look up every backup of a listing, and there can be thousands. */
const indexes = new WeakMap<Labels["backups"], ReadonlyMap<string, readonly BackupLabel[]>>();

/** Returns the histories that labels give for a backup, which is normally one. */
export function idsOfBackup(labels: Labels, name: string): string[] {
  return [...new Set(labelsOfBackup(labels, name).flatMap(({ id }) => id ?? []))];
}

/** Returns the index of a backup's last entry, if a label has it. Unlike the name, it depends on no clock. */
export function indexOfBackup(labels: Labels, name: string): number | undefined {
  return labelsOfBackup(labels, name).find(({ index }) => index !== undefined)?.index;
}

function labelsOfBackup({ backups }: Labels, name: string): readonly BackupLabel[] {
  const index = indexes.get(backups) ?? byStem(backups, ({ backup }) => backup);
  indexes.set(backups, index);
  return index.get(stemOf(name)) ?? [];
}

/**
 * Returns undefined if the history of an archive's directory is unknown.
 * @param directory such as 000001-new-5f3a9c01, which ends in the first half of the ID if its writer had one
 */
export function lineageOfArchive(labels: Labels, clusterId: string, directory: string): Lineage | undefined {
  const named = labels.histories.filter(({ id }) => isNamedAfter(directory, id));
  const labeled = labels.archives.filter((label) => label.directory === directory);
  const ids = [...named, ...labeled].filter((label) => label.clusterId === clusterId).map(({ id }) => id);
  return onlyLineage(labels, [...new Set(ids)]);
}

export function isNamedAfter(directory: string, id: string): boolean {
  return directory.endsWith(`-${id.slice(0, 8)}`);
}

/** Follows the labels from a history to all the ancestors that they know. */
export function lineageOf({ histories }: Labels, id: string): Lineage {
  const byId = new Map(histories.map((label) => [label.id, label]));
  const found = new Set([id]);
  for (const next of found) for (const ancestor of byId.get(next)?.ancestors ?? []) found.add(ancestor);
  return { id, ancestors: [...found].slice(1) };
}

export function historyLabelPath(clusterId: string, { id, cause, createdMs, ancestors }: Origin): string {
  const parts = [clusterId, id, cause, Math.floor(createdMs), ...ancestors.slice(0, ANCESTORS_IN_NAME)];
  return `${LABELS_DIRECTORY}/history-${parts.join("-")}`;
}

export function backupLabelPath({
  backup,
  id,
  spanMs,
  nonce,
  index,
  term,
}: Omit<BackupLabel, keyof Label>): string {
  const clusterAndTime = backup.slice("etcd-".length, backup.indexOf("."));
  const span = Math.min(Math.ceil(spanMs), Number.MAX_SAFE_INTEGER);
  const last = index === undefined ? "" : `-${index}${term === undefined ? "" : `.t${term}`}`;
  return `${LABELS_DIRECTORY}/backup-${clusterAndTime}-${id ?? NO_ID}-${span}-${nonce}${last}`;
}

export function archiveLabelPath({ clusterId, directory, id }: Omit<ArchiveLabel, "path">): string {
  return `${LABELS_DIRECTORY}/archive-${clusterId}-${directory}-${id}`;
}

export function divergedLabelPath(clusterId: string, name: string): string {
  return `${LABELS_DIRECTORY}/diverged-${clusterId}-${name}`;
}

function onlyLineage(labels: Labels, ids: readonly string[]): Lineage | undefined {
  return ids.length === 1 ? lineageOf(labels, ids[0]) : undefined;
}
