// Copies a backup from a directory or an S3 bucket to a local file, for `etcdctl backup` and for the etcdutl
// commands that accept an s3:// URL as their snapshot.

import { createReadStream } from "node:fs";
import { open, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { errorText } from "#base";
import { checkSnapshotHash } from "#offline";
import { allOrNothing } from "#storage";
import { BackupBucket } from "./backup-bucket.js";

const S3_OBJECT_URL = /^(s3:\/\/[^/]+(?:\/.*)?)\/([^/]+)$/;

/**
 * Copies a backup, or any other snapshot that ends with a SHA-256. The file `target` appears only after the
 * copy is complete and verified.
 * @param place a directory, or s3://BUCKET/PREFIX
 * @throws Error whose message names the backup
 */
export async function fetchBackup(place: string, name: string, target: string): Promise<void> {
  const part = `${target}.part`;
  await allOrNothing([part], async () => {
    await copyTo(part, place, name);
    if (!checkSnapshotHash(part))
      throw new Error(`${place}/${name} has no SHA-256 at its end: it is not a backup, or it is truncated`);
    await rename(part, target);
  });
}

/**
 * Calls `use` with the path of a local snapshot file. If `source` is s3://BUCKET/PREFIX/NAME, the backup is
 * downloaded first and deleted afterwards.
 * @param copy the path to download to, on a file system with enough free space
 */
export async function withSnapshotFile<T>(
  source: string,
  copy: string,
  use: (path: string) => T | Promise<T>,
): Promise<T> {
  if (!source.startsWith("s3://")) return use(source);
  const [, place, name] = S3_OBJECT_URL.exec(source) ?? [];
  if (name === undefined)
    throw new Error(`${source} names no backup: add a name that "etcdctl backup list ${source}" shows`);
  const work = async (): Promise<T> => {
    await copyTo(copy, place, name);
    return use(copy);
  };
  return allOrNothing([copy], work).finally(() => rm(copy, { force: true }));
}

async function copyTo(path: string, place: string, name: string): Promise<void> {
  // Another user may have left a symlink under this name, which must not be followed.
  await rm(path, { force: true });
  const file = await open(path, "wx", 0o600);
  try {
    for await (const chunk of contentIn(place, name)) await file.appendFile(chunk);
    await file.datasync();
  } finally {
    await file.close();
  }
}

async function* contentIn(place: string, name: string): AsyncGenerator<Uint8Array, void> {
  if (!place.startsWith("s3://")) return yield* createReadStream(join(place, name));
  const bucket = new BackupBucket(place, undefined);
  try {
    yield* bucket.read(name);
  } catch (error) {
    throw new Error(`cannot read ${place}/${name}: ${errorText(error)}`, { cause: error });
  } finally {
    bucket.close();
  }
}
