// Reads, copies and replaces whole files. A crash during a replacement leaves either the old content or the new.

import { type AsyncFile, type Disk, type DiskFile, type OpenMode, utf8Text } from "#base";
import { parentOf } from "./directories.js";

const CHUNK_BYTES = 1 << 20;

/** Opens a file, calls `use` with it, and closes it again. */
export async function withFile<T>(
  disk: Disk,
  path: string,
  mode: OpenMode,
  use: (file: DiskFile) => Promise<T>,
): Promise<T> {
  const file = await disk.open(path, mode);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Replaces the file atomically. Resolves once the new content is durable. */
export async function replaceFile(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  await withFile(disk, `${path}.tmp`, "w+", async (file) => {
    await file.write(0, bytes);
    await file.sync();
  });
  await disk.rename(`${path}.tmp`, path);
  await disk.syncDirectory(parentOf(path));
}

/** Returns the durable content of a file that `replaceFile` has written, or undefined if there is none. */
export async function readText(disk: Disk, path: string): Promise<string | undefined> {
  const stat = await disk.stat(path);
  if (stat === undefined) return undefined;
  // The process that wrote the file may have crashed before the rename was durable.
  await disk.syncDirectory(parentOf(path));
  return utf8Text(await withFile(disk, path, "r", (file) => file.read(0, stat.size)));
}

/** Copies a file, and fsyncs the copy but not its directory. */
export function copyFile(disk: Disk, from: string, to: string): Promise<void> {
  return withFile(disk, from, "r", async (source) => copyContent(disk, source, await source.size(), to));
}

/** Like `copyFile`, for the first bytes of an open file. */
export function copyContent(disk: Disk, source: AsyncFile, bytes: number, to: string): Promise<void> {
  const memory = new Uint8Array(Math.min(bytes, CHUNK_BYTES));
  return withFile(disk, to, "w+", async (copy) => {
    for (let at = 0; at < bytes; at += CHUNK_BYTES)
      await copy.write(at, await source.read(at, Math.min(CHUNK_BYTES, bytes - at), memory));
    await copy.sync();
  });
}
