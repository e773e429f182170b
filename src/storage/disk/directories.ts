// Creates directories so that they survive a power loss. A new directory is durable only once its parent
// directory has been fsynced.

import type { Disk } from "#base";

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
