// A full backup as a local, verified file, from which the database for a replay is copied.

import { renameSync, rmSync } from "node:fs";
import { errorCode, errorText, readUint64BE } from "#base";
import {
  checkSnapshotHash,
  compactedRevisionOf,
  HashMismatchError,
  metaNumber,
  OfflineError,
  readDatabase,
} from "#offline";
import { type Entry, EntryType } from "#proto";
import { historyOfDatabase } from "#server";
import { type DatabaseFile, NodeDisk, openDatabaseFile, rewriteDatabase } from "#storage";
import { withSnapshotFile } from "../fetch-backup.js";
import { BackupFileError, type Identities } from "../store/index.js";
import type { RelevantKeys } from "./relevant-keys.js";
import type { Scratch } from "./scratch.js";
import { BadBackupError } from "./segment-reader.js";

export class FullBackup {
  /** The index of the last entry that it contains. */
  readonly index: number;
  /** The term of that entry; 0 if it is not recorded. */
  readonly term: number;
  readonly revision: number;
  /** The oldest revision that its own history still holds. */
  readonly oldestRevision: number;
  readonly historyId: string | undefined;

  /**
   * @param source the path or URL that the user knows
   * @param path the local file, which is a temporary copy if it differs from `source`
   */
  private constructor(
    readonly source: string,
    readonly path: string,
    file: DatabaseFile,
  ) {
    this.historyId = historyOfDatabase(file)?.id;
    this.index = metaNumber(file, "consistent_index");
    this.term = metaNumber(file, "term");
    this.oldestRevision = Math.max(1, compactedRevisionOf(file));
    this.revision = Math.max(this.oldestRevision, file.lastRevision());
  }

  /**
   * Downloads and decodes the file if necessary, and verifies it.
   * @param hash whether a SHA-256 is required, checked only if there is one, or ignored
   */
  static async open(
    source: string,
    scratch: Scratch,
    identities: Identities,
    hash: "required" | "optional" | "ignored",
  ): Promise<FullBackup> {
    const copy = scratch.path();
    const keep = (path: string): string => {
      if (path === source) return path;
      const kept = scratch.path();
      renameSync(path, kept);
      return kept;
    };
    const path = await withSnapshotFile(source, copy, keep, identities);
    try {
      if (hash !== "ignored" && !checkSnapshotHash(path) && hash === "required")
        throw new OfflineError("it has no SHA-256 at its end, so it is truncated or is not a backup");
      return readDatabase(path, (file) => new FullBackup(source, path, file));
    } catch (error) {
      if (path !== source) rmSync(path, { force: true });
      if (errorCode(error) !== undefined)
        throw new BackupFileError(source, errorText(error), error, errorCode(error));
      const cause =
        error instanceof HashMismatchError
          ? "it is corrupt, because its SHA-256 does not match"
          : errorText(error).replaceAll(path, () => source);
      throw new BadBackupError(`cannot use the backup ${source}: ${cause}`);
    }
  }

  /**
   * Whether these entries prove that the backup is of another log, as of one that a rolled-back disk has discarded.
   * @param entries consecutive, and including the one after the backup's last
   */
  isContradictedBy(entries: readonly Entry[]): boolean {
    const entry = entries.find(({ index }) => index >= this.index);
    if (entry === undefined || this.term === 0 || entry.term === this.term) return false;
    // A term begins with an empty entry, or with the membership changes of --force-new-cluster.
    const mayBeginTerm = entry.type !== EntryType.Normal || entry.data.length === 0;
    return entry.index === this.index || entry.term < this.term || !mayBeginTerm;
  }

  /**
   * Writes a database with the backup's content.
   * @param revision later revisions are left out
   * @param relevant if given, the keys that it does not keep are left out
   */
  async copyTo(target: string, revision: number, relevant: RelevantKeys | undefined): Promise<void> {
    const last = Math.min(revision, this.revision);
    let hasLast = false;
    const keeps = (key: Uint8Array, record: Uint8Array): boolean => {
      const main = readUint64BE(key);
      if (main > last) return false;
      // The store takes its current revision from the last record.
      const isKept = (relevant?.keeps(record) ?? true) || (main === last && !hasLast);
      hasLast = main === last;
      return isKept;
    };
    const file = openDatabaseFile(this.path);
    try {
      await rewriteDatabase(new NodeDisk(), file.records(keeps), target);
    } finally {
      file.close();
    }
  }

  /** Deletes the temporary copy, if there is one. */
  discard(): void {
    if (this.path !== this.source) rmSync(this.path, { force: true });
  }
}
