// Removes a tool's unfinished output files when it fails, or when it is interrupted by Ctrl-C, SIGTERM or
// SIGHUP. A backup or a restored data directory then either is complete or does not exist.

import { rmSync } from "node:fs";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** The paths that all calls are currently writing. */
const unfinished = new Set<string>();

/** Removes `paths` if `work` fails, or if a signal terminates the process before it is done. */
export async function allOrNothing<T>(paths: readonly string[], work: () => Promise<T>): Promise<T> {
  if (unfinished.size === 0) for (const signal of SIGNALS) process.on(signal, endBy);
  for (const path of paths) unfinished.add(path);
  try {
    return await work();
  } catch (error) {
    remove(paths);
    throw error;
  } finally {
    for (const path of paths) unfinished.delete(path);
    if (unfinished.size === 0) stopListening();
  }
}

function endBy(signal: NodeJS.Signals): void {
  // An application with its own listener decides for itself what the signal means.
  if (process.listenerCount(signal) > 1) return;
  remove(unfinished);
  stopListening();
  process.kill(process.pid, signal);
}

function stopListening(): void {
  for (const signal of SIGNALS) process.removeListener(signal, endBy);
}

function remove(paths: Iterable<string>): void {
  // Retry, because a write in flight may still add a file.
  for (const path of paths) rmSync(path, { recursive: true, force: true, maxRetries: 5 });
}
