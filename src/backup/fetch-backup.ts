// Copies a backup from a directory or an S3 bucket to a local file, and decrypts and decompresses it on the
// way. `etcdctl backup get` keeps the copy. The commands that read a snapshot use a temporary one.

import { open, rename, rm, stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { errorCode, systemReason } from "#base";
import { checkSnapshotHash, OfflineError } from "#offline";
import { allOrNothing, CorruptImageError, NodeDisk, syncName, temporaryName } from "#storage";
import { AGE_MAGIC } from "./store/decoding.js";
import { BackupFileError, type Identities, readDecoded, splitEncoding, withStore } from "./store/index.js";

const S3_OBJECT_URL = /^(s3:\/\/[^/]+(?:\/.*)?)\/([^/]+)$/;

/** The first bytes of each format, in Latin-1. A bbolt file starts with the number of its first page, 0. */
const GZIP_MAGIC = "\x1f\x8b\x08";
const BBOLT_START = "\0".repeat(8);

/**
 * Copies a backup, or any other snapshot that ends with a SHA-256, and decodes it according to its suffix.
 * The file `target` appears only after the copy is complete and verified.
 * @param place a directory, or s3://BUCKET/PREFIX
 * @param identities the private keys for an encrypted backup
 * @throws Error whose message names the backup
 */
export async function fetchBackup(
  place: string,
  name: string,
  target: string,
  identities: Identities = [],
): Promise<void> {
  const part = temporaryName(target);
  const source = `${place}/${name}`;
  await allOrNothing([part], async () => {
    await copyTo(part, source, identities);
    if (!(await blaming(source, part, checkSnapshotHash)))
      throw new Error(`${source} has no SHA-256 at its end: it is not a backup, or it is truncated`);
    await rename(part, target);
  });
  await syncName(new NodeDisk(), target);
}

/**
 * Calls `use` with the path of a local snapshot file. If `source` is s3://BUCKET/PREFIX/NAME, or is compressed
 * or encrypted, it is copied first, and the copy is deleted afterwards.
 * @param copy the path of that copy, on a file system with enough free space
 * @param identities the private keys for an encrypted backup
 */
export async function withSnapshotFile<T>(
  source: string,
  copy: string,
  use: (path: string) => T | Promise<T>,
  identities: Identities = [],
): Promise<T> {
  if (!source.startsWith("s3://") && !(await isEncoded(source))) return use(source);
  const work = async (): Promise<T> => {
    await copyTo(copy, source, identities);
    return blaming(source, copy, use);
  };
  return allOrNothing([copy], work).finally(() => rm(copy, { force: true }));
}

/** Whether a local file must be decoded. A plain snapshot is accepted under any name. */
async function isEncoded(path: string): Promise<boolean> {
  const head = await headOf(path);
  if (head === undefined || head.startsWith(BBOLT_START)) return false;
  if (splitEncoding(path).suffix !== "") return true;
  if (head.startsWith(GZIP_MAGIC))
    throw new BackupFileError(path, "it is compressed with gzip: rename it so that it ends in .gz");
  if (head.startsWith(AGE_MAGIC))
    throw new BackupFileError(path, "it is encrypted with age: rename it so that it ends in .age or .gz.age");
  return false;
}

/** Returns undefined unless the path is a regular file. Its reader then reports why, in etcd's words. */
async function headOf(path: string): Promise<string | undefined> {
  const found = await stat(path).catch(() => undefined);
  if (found?.isFile() !== true) return undefined;
  const file = await open(path, "r");
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(AGE_MAGIC.length), 0, AGE_MAGIC.length, 0);
    return buffer.toString("latin1", 0, bytesRead);
  } catch (error) {
    const code = errorCode(error);
    throw code === undefined ? error : new BackupFileError(path, systemReason(code), error, code);
  } finally {
    await file.close();
  }
}

/** Calls `use`, and makes its errors about the copy name the source, which is the file that the user knows. */
async function blaming<T>(source: string, copy: string, use: (path: string) => T | Promise<T>): Promise<T> {
  try {
    return await use(copy);
  } catch (error) {
    if (error instanceof Error && error.message.includes(copy))
      error.message = error.message.replaceAll(copy, () => source);
    else if (error instanceof OfflineError || error instanceof CorruptImageError)
      error.message = `${source}: ${error.message}`;
    throw error;
  }
}

async function copyTo(path: string, source: string, identities: Identities): Promise<void> {
  const [place, name] = splitSource(source);
  await withStore(place, async (store) => {
    // Another user may have left a symlink under this name, which must not be followed.
    await rm(path, { force: true });
    const file = await open(path, "wx", 0o600);
    try {
      for await (const chunk of readDecoded(store, name, identities)) await file.appendFile(chunk);
      await file.datasync();
    } finally {
      await file.close();
    }
  });
}

/** Splits the path or URL of a file into its location and its name. */
export function splitSource(source: string): [place: string, name: string] {
  if (!source.startsWith("s3://")) return [dirname(source), basename(source)];
  const [, place, name] = S3_OBJECT_URL.exec(source) ?? [];
  if (name === undefined)
    throw new Error(`${source} names no backup: add a name that "etcdctl backup list ${source}" shows`);
  return [place, name];
}
