// The entry point of the worker thread in which a member test-loads a backup that it has just written
// (backup-directory.ts). Loading is synchronous and would block requests on the main thread.

import { parentPort } from "node:worker_threads";
import { assert } from "#base";
import { loadDatabase } from "#offline";
import { lowerThreadPriority, serveRequests } from "#storage";

assert(parentPort !== null, "a backup is read in a worker thread");
serveRequests(parentPort, (_, path) => {
  lowerThreadPriority();
  return loadDatabase(path as string);
});
