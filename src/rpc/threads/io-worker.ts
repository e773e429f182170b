// The entry point of an I/O thread.

import { parentPort, workerData } from "node:worker_threads";
import { assert } from "#base";
import { IoThread } from "./io-thread.js";

assert(parentPort !== null, "sockets are relayed in a worker thread");
new IoThread(parentPort, workerData);
