// The thread in which a member reads a backup that it has just written.

import { parentPort } from "node:worker_threads";
import { assert } from "#base";
import { loadDatabase } from "#offline";
import { giveWay, serveRequests } from "#storage";

assert(parentPort !== null, "a backup is read in a worker thread");
serveRequests(parentPort, (_, path) => {
  giveWay();
  return loadDatabase(path as string);
});
