// Reads the keys of a snapshot file, or of a copy of a member's database, as they were at one revision. It
// replays the stored history up to that revision, so that `etcdctl diff` can compare a backup without
// restoring it.

import { createHash, randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadIdentities, withSnapshotFile } from "#backup";
import { ExitCode, ExitError, errorCode, errorText, orExit, readUint64BE } from "#base";
import { checkSnapshotHash, compactedRevisionOf } from "#offline";
import { decodeKeyValue, ErrCompacted, ErrFutureRev, isTombstoneKey } from "#proto";
import { type DatabaseFile, openDatabaseFile } from "#storage";

/** A key without its prefix, and the SHA-256 of its value, which keeps large values out of memory. */
export interface KeySum {
  readonly key: Uint8Array;
  readonly sum: Uint8Array;
}

export function sumOf(value: Uint8Array): Uint8Array {
  return createHash("sha256").update(value).digest();
}

/**
 * Returns the keys under `prefix`, sorted.
 * @param source a file or an S3 URL, which may be compressed and encrypted
 * @param revision 0 for the latest one
 * @throws ExitError if the file is corrupt, or the revision is compacted or in the future
 */
export function keysInSnapshot(
  source: string,
  prefix: Uint8Array,
  revision: number,
  identityFiles: readonly string[],
): Promise<KeySum[]> {
  const copy = join(tmpdir(), `etcd-diff-${randomUUID()}.db`);
  const read = (path: string): KeySum[] => keysInFile(path, prefix, revision);
  return orExit(ExitCode.IO, async () =>
    withSnapshotFile(source, copy, read, await loadIdentities(identityFiles)),
  );
}

function keysInFile(path: string, prefix: Uint8Array, revision: number): KeySum[] {
  const file = opened(path);
  try {
    if (revision > 0 && revision < compactedRevisionOf(file)) throw rejected(path, ErrCompacted.message);
    const sums = new Map<string, Uint8Array>();
    let latest = 1;
    for (const { bucket, key: name, value } of file.records()) {
      if (bucket !== "key") continue;
      latest = readUint64BE(name);
      if (revision > 0 && latest > revision) break;
      const record = decodeKeyValue(value);
      const key = Buffer.from(record.key);
      if (!key.subarray(0, prefix.length).equals(prefix)) continue;
      if (isTombstoneKey(name)) sums.delete(key.toString("latin1"));
      else sums.set(key.toString("latin1"), sumOf(record.value));
    }
    if (revision > latest) throw rejected(path, ErrFutureRev.message);
    // Latin-1 strings sort in the order of their bytes.
    return [...sums.keys()].sort().map((key) => ({
      key: Buffer.from(key, "latin1").subarray(prefix.length),
      sum: sums.get(key)!,
    }));
  } finally {
    file.close();
  }
}

function opened(path: string): DatabaseFile {
  try {
    checkSnapshotHash(path);
    return openDatabaseFile(path);
  } catch (error) {
    if (errorCode(error) !== undefined) throw error; // A system error already names the file.
    throw rejected(path, errorText(error));
  }
}

function rejected(path: string, reason: string): ExitError {
  return new ExitError(ExitCode.IO, `${path}: ${reason.replace(/^etcdserver: /, "")}`);
}
