// Removes a tool's unfinished output files when it fails, or when it is interrupted by Ctrl-C, SIGTERM or
// SIGHUP. A backup or a restored data directory then either is complete or does not exist.

import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** The paths that are being written, in a separate list for each call. */
const unfinished = new Set<readonly string[]>();

/** Returns a name beside `path` that neither an operator nor a second run of the tool would choose. */
export function temporaryName(path: string): string {
  return `${path}.tmp-${randomBytes(4).toString("hex")}`;
}

/**
 * Removes `paths` if `work` fails, or if a signal terminates the process before it is done.
 * @param paths are removed with all their contents, so they must not be names that a member's data can have
 */
export async function allOrNothing<T>(paths: readonly string[], work: () => Promise<T>): Promise<T> {
  const output = [...paths];
  if (unfinished.size === 0) for (const signal of SIGNALS) process.on(signal, endBy);
  unfinished.add(output);
  try {
    return await work();
  } catch (error) {
    remove(output);
    throw error;
  } finally {
    unfinished.delete(output);
    if (unfinished.size === 0) stopListening();
  }
}

function endBy(signal: NodeJS.Signals): void {
  // An application with its own listener decides for itself what the signal means.
  if (process.listenerCount(signal) > 1) return;
  remove([...unfinished].flat());
  stopListening();
  process.kill(process.pid, signal);
}

function stopListening(): void {
  for (const signal of SIGNALS) process.removeListener(signal, endBy);
}

function remove(paths: readonly string[]): void {
  // Retry, because a write in flight may still add a file.
  for (const path of paths) rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}
