// Creates directories so that they survive a power loss. A new directory is durable only once its parent
// directory has been fsynced.

import { type Disk, DiskError } from "#base";

/** An fsync fails like this on a directory that we cannot read, or whose file system has nothing to write. */
const NOT_OURS: ReadonlySet<string> = new Set(["EACCES", "EPERM", "EROFS", "EINVAL", "ENOTSUP"]);

export function parentOf(path: string): string {
  const slash = path.lastIndexOf("/");
  return slash < 0 ? "." : slash === 0 ? "/" : path.slice(0, slash);
}

/** Durably creates the directory and its missing parents with mode 0700. Existing ones are left unchanged. */
export async function makeDurableDirectory(disk: Disk, path: string): Promise<void> {
  const missing: string[] = [];
  for (let at = path; (await disk.stat(at)) === undefined; at = parentOf(at)) missing.push(at);
  if (missing.length === 0) return;
  await disk.makeDirectory(path, 0o700);
  for (const made of missing.reverse()) await disk.syncDirectory(parentOf(made));
}

/** Makes an existing path durable, which someone else or an interrupted start may have created just now. */
export async function syncAncestors(disk: Disk, path: string): Promise<void> {
  for (let at = path; parentOf(at) !== at; at = parentOf(at)) await syncName(disk, at);
}

/** Makes the last name of a path durable, in a directory that may belong to someone else. */
export async function syncName(disk: Disk, path: string): Promise<void> {
  await disk.syncDirectory(parentOf(path)).catch((error: unknown) => {
    if (!(error instanceof DiskError && NOT_OURS.has(error.code))) throw error;
  });
}
