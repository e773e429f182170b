// The database of a member in its snap directory: `db`, the file of etcd. Earlier releases kept `db.lmdb` instead
// (lmdb-migration/take-over.ts).

import { type Logger, SILENT } from "#base";
import { NodeDisk } from "../disk/node-disk.js";
import { takeOverLmdb } from "../lmdb-migration/take-over.js";
import { BboltBackend, type BboltBackendOptions } from "./bbolt-backend.js";

export interface MemberDatabaseOptions extends Pick<BboltBackendOptions, "unsafeNoFsync" | "lockPages"> {
  readonly logger?: Logger;
}

export function databasePaths(snapDirectory: string): { readonly lmdb: string; readonly bbolt: string } {
  return { lmdb: `${snapDirectory}/db.lmdb`, bbolt: `${snapDirectory}/db` };
}

/**
 * Opens the member's database, or creates an empty one. The directory must be locked (openDataDir).
 * Throws CorruptBackendError for a damaged file and DiskError when the system refuses.
 */
export async function openMemberDatabase(
  snapDirectory: string,
  { logger = SILENT, ...options }: MemberDatabaseOptions = {},
): Promise<BboltBackend> {
  const disk = new NodeDisk();
  await takeOverLmdb(disk, snapDirectory, logger);
  return BboltBackend.open({ disk, path: databasePaths(snapDirectory).bbolt, ...options });
}
