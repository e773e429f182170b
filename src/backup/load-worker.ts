// The entry point of the worker thread in which a member test-loads a backup that it has just written
// (backup-directory.ts), or samples an old one. Both are synchronous and would block requests on the main thread.
// The tools also check the SHA-256 of a snapshot there (hash-check.ts).

import { parentPort } from "node:worker_threads";
import { assert } from "#base";
import { checkSnapshotHash, loadDatabase } from "#offline";
import { lowerThreadPriority, serveRequests } from "#storage";
import { sampleOf } from "./legacy/sample.js";

assert(parentPort !== null, "a backup is read in a worker thread");
serveRequests(parentPort, (kind, path) => {
  if (kind === "sha256") return checkSnapshotHash(path as string);
  lowerThreadPriority();
  return kind === "sample" ? sampleOf(path as string) : loadDatabase(path as string);
});
