// Lists the directories of an archive. A reader lists all of them. A member lists only what it needs to find
// the end of a history, because a busy cluster writes about 20,000 segments a day.

import type { BackupStore } from "../store/index.js";
import type { ListedFile } from "./catalog.js";
import {
  archiveDirectory,
  type Base,
  byEnd,
  clusterOfArchive,
  isGroup,
  lastPart,
  parseBase,
  parseHistoryId,
  parseSegment,
  type SegmentFile,
} from "./names.js";

/** Lists the files at the top of a backup location, and those in the archives of all clusters. */
export async function listLocation(store: BackupStore): Promise<ListedFile[]> {
  const files: ListedFile[] = [];
  const walk = async (directory: string): Promise<void> => {
    for (const found of await store.list(directory)) {
      if (!found.isDirectory) files.push(found);
      else if (directory !== "" || clusterOfArchive(found.name) !== undefined) await walk(found.name);
    }
  };
  await walk("");
  return files;
}

/** Returns the directories of a cluster's histories, newest first. */
export async function listHistories(store: BackupStore, clusterId: string): Promise<string[]> {
  const names = (await store.list(archiveDirectory(clusterId))).map(({ name }) => name);
  return names
    .filter((name) => parseHistoryId(lastPart(name)) !== undefined)
    .sort()
    .reverse();
}

/** Returns the bases of a history, and its directories of segments from oldest to newest. */
export async function listHistory(
  store: BackupStore,
  directory: string,
): Promise<{ bases: Base[]; groups: string[] }> {
  const names = (await store.list(directory)).map(({ name }) => name);
  return { bases: names.flatMap((name) => parseBase(name) ?? []), groups: names.filter(isGroup).sort() };
}

/** Returns the segments in one directory, ordered by their last index. */
export async function listGroup(store: BackupStore, group: string): Promise<SegmentFile[]> {
  return (await store.list(group)).flatMap(({ name, bytes }) => parseSegment(name, bytes) ?? []).sort(byEnd);
}

/** Returns the segments of the newest directory that has any. A failed write can leave an empty one. */
export async function listNewest(store: BackupStore, groups: readonly string[]): Promise<SegmentFile[]> {
  for (const group of groups.toReversed()) {
    const segments = await listGroup(store, group);
    if (segments.length > 0) return segments;
  }
  return [];
}
