// Locates and opens a member's database, which is the file `db` in its snap directory, as in etcd. The
// database of an earlier release is converted first (../legacy/take-over.ts).

import { type Disk, type Logger, SILENT } from "#base";
import { NodeDisk } from "../disk/node-disk.js";
import { takeOverOldDatabase } from "../legacy/take-over.js";
import { BboltBackend, type BboltBackendOptions } from "./bbolt-backend.js";

export interface MemberDatabaseOptions
  extends Pick<BboltBackendOptions, "unsafeNoFsync" | "lockPages" | "cacheBytes" | "inProcess"> {
  readonly logger?: Logger;
  /** The instance with which the data directory was opened. */
  readonly disk?: Disk;
}

export function databasePaths(snapDirectory: string): { readonly lmdb: string; readonly bbolt: string } {
  return { lmdb: `${snapDirectory}/db.lmdb`, bbolt: `${snapDirectory}/db` };
}

/**
 * Opens the member's database, or creates an empty one. The directory must be locked (openDataDir). Throws
 * CorruptBackendError if the file is corrupt, and DiskError on an I/O error.
 */
export async function openMemberDatabase(
  snapDirectory: string,
  { logger = SILENT, disk = new NodeDisk(), ...options }: MemberDatabaseOptions = {},
): Promise<BboltBackend> {
  await takeOverOldDatabase(disk, snapDirectory, logger);
  return BboltBackend.open({ disk, path: databasePaths(snapDirectory).bbolt, ...options });
}
