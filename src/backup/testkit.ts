// Test helpers: the names of the files at a backup location, and small snapshots. The cluster ID is "c", a time is
// a number of minutes since 1970, and a history is a hexadecimal letter.

import { createHash } from "node:crypto";
import { onTestFinished, vi } from "vitest";
import { type Logger, SILENT } from "#base";
import type { History } from "#cluster";
import type { DatabaseSnapshot } from "#proto";
import { type DatabaseChanges, MemoryDisk, revisionKey, rewriteDatabase, Wal } from "#storage";
import { backupName, backupOf, stemOf } from "./backup-files.js";
import { backupLabelPath, labelsOf } from "./labels.js";
import type { ArchiveDirectory, Holdings, Owner } from "./ownership.js";

export const MINUTE = 60_000;

export const idOf = (letter: string): string => letter.repeat(16);
export const nameAt = (minute: number, clusterId = "c"): string => backupName(clusterId, minute * MINUTE);
export const stemAt = (minute: number): string => stemOf(nameAt(minute));
/** Returns the name of a directory of the archive that is named after a history. */
export const directoryOf = (letter: string): string => `000001-new-${letter.repeat(8)}`;

/** @param ancestors their letters, the parent first */
export function historyOf(letter: string, cause: History["cause"] = "bootstrap", ancestors = ""): History {
  return { id: idOf(letter), cause, createdMs: 0, ancestors: [...ancestors].map(idOf) };
}

/** Returns the path of a backup's label. Without an ID, it records that the cluster had none. */
export function labelOf(backup: string, id?: string, index?: number, nonce = "1"): string {
  return backupLabelPath({ backup, id, spanMs: 0, nonce, index });
}

/** Like `labelOf`, for the backup of a minute and the history of a letter. */
export function labelAt(minute: number, letter?: string, index?: number, nonce = "1"): string {
  return labelOf(nameAt(minute), letter && idOf(letter), index, nonce);
}

/** @param paths those of the backups, oldest first, and of the labels */
export function holdingsOf(
  paths: readonly string[],
  directories: readonly ArchiveDirectory[] = [],
): Holdings {
  const backups = paths.flatMap((path) => backupOf(path, 1000) ?? []).reverse();
  return { backups, unrecognized: [], directories, labels: labelsOf(paths) };
}

/** @param bases their minutes, which are also their indexes */
export function archiveOf(name: string, bases: readonly number[] = [], last?: number): ArchiveDirectory {
  return {
    name,
    bases: bases.map((at) => ({
      path: `${at}`,
      name: nameAt(at),
      index: at,
      revision: at,
      timeMs: at * MINUTE,
    })),
    tip: last === undefined ? undefined : { last, timeMs: last * MINUTE },
  };
}

export function ownerOf(history: History | null, changes: Partial<Owner> = {}): Owner {
  return { clusterId: "c", history, written: new Set(), followed: new Set(), ...changes };
}

/** Returns a logger that keeps each line as an object with the level, the message and the fields. */
export function recordingLogger(): Logger & { readonly lines: Record<string, unknown>[] } {
  const lines: Record<string, unknown>[] = [];
  const at = (level: string) => (message: string, fields?: object) =>
    void lines.push({ level, message, ...fields });
  return { ...SILENT, lines, info: at("info"), warn: at("warn"), error: at("error") };
}

/** Until the test ends, a new WAL gets small segments. Filling one of the usual size is most of a restore's time. */
export function useSmallWal(): void {
  const { create } = Wal;
  const spy = vi
    .spyOn(Wal, "create")
    .mockImplementation((disk, directory, metadata) =>
      create(disk, directory, metadata, { segmentBytes: 8192 }),
    );
  onTestFinished(() => spy.mockRestore());
}

export function imageOf(text = "database"): DatabaseSnapshot {
  async function* chunks(): AsyncGenerator<Uint8Array, void> {
    yield Buffer.from(text);
  }
  return { size: text.length, chunks: chunks() };
}

/** Returns a database file. @param values the records of the revisions from 2 on */
export async function databaseWith(
  values: readonly Uint8Array[],
  changes?: DatabaseChanges,
): Promise<Buffer> {
  const disk = new MemoryDisk();
  const records = values.map((value, i) => ({ bucket: "key", key: revisionKey(i + 2), value }));
  await disk.makeDirectory("/snap");
  await rewriteDatabase(disk, records, "/snap/db", changes);
  const file = await disk.open("/snap/db", "r");
  return Buffer.from(await file.read(0, await file.size()));
}

/** Appends the SHA-256 that makes a database a snapshot. */
export function withHash(database: Uint8Array): Buffer {
  return Buffer.concat([database, createHash("sha256").update(database).digest()]);
}
