// HashKV of a database file. It equals what a member with this database would answer, and changes nothing in the file.

import { type Leases, type RevisionHash, Store } from "#mvcc";
import { FileBackend, readDatabase } from "./file-backend.js";
import { OfflineError } from "./offline-error.js";
import { checkSnapshotHash } from "./snapshot-hash.js";

const NO_LEASES: Leases = { exists: () => true, attach: () => {}, detach: () => {} };

/**
 * @param revision hash the history up to this one; 0 for all of it
 * Throws OfflineError when that revision is not there or the SHA-256 of a snapshot does not match, CorruptImageError or CorruptBackendError for a damaged file.
 */
export function hashKvOfFile(path: string, revision: number): RevisionHash {
  checkSnapshotHash(path);
  return readDatabase(path, (file) => {
    const store = new Store(new FileBackend(file), { leases: NO_LEASES });
    store.restore();
    const reader = store.hashKv(revision);
    reader.step(Number.POSITIVE_INFINITY);
    const { result, error } = reader;
    if (result !== undefined) return result;
    // Without the prefix "etcdserver: ", since no server is involved.
    throw new OfflineError(error?.message.replace(/^etcdserver: /, "") ?? "no hash");
  });
}
