// Checks the SHA-256 of a large snapshot in a worker thread while this thread reads its records. The hash takes a
// quarter of the time of a restore, and the records have their own checks, as in a file without a hash.

import { statSync } from "node:fs";
import { isBundled } from "#base";
import { checkSnapshotHash } from "#offline";
import { hasTrailer, WorkerHost } from "#storage";

/** A smaller file is hashed in less time than a thread takes to start. */
const THREAD_BYTES_MIN = 64 << 20;
const HEAP_MB = 64;

/**
 * Runs `work` beside `checkSnapshotHash`.
 * @param work receives the promise of that check, which it must await before it does anything lasting
 * @throws HashMismatchError in place of any result or error of `work`
 */
export async function besideHashCheck<T>(
  path: string,
  work: (verified: Promise<unknown>) => T | Promise<T>,
): Promise<T> {
  const { size } = statSync(path);
  if (size < THREAD_BYTES_MIN || !hasTrailer(size) || isBundled())
    return work(Promise.resolve(checkSnapshotHash(path)));
  // An error loses its class between threads, so a check that has failed there is repeated here.
  const verified = new WorkerHost("load-worker", path, HEAP_MB)
    .requestOnce("sha256", path)
    .catch(() => checkSnapshotHash(path));
  const [check, result] = await Promise.allSettled([verified, (async () => work(verified))()]);
  if (check.status === "rejected") throw check.reason;
  if (result.status === "rejected") throw result.reason;
  return result.value;
}
