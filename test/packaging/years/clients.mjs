// The worker thread with the steady writer, and with a reader that looks for a second cluster. They have their own
// thread because the main one blocks while it runs a command on a machine.
//
// The writer starts a put every 200 ms, whether or not the last one has returned. The reader asks every machine,
// member or not, for the newest acknowledged key. Whatever serves a linearizable read without it is another cluster.

import { readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { parentPort, workerData } from "node:worker_threads";
import { Client, EtcdError } from "../../../dist/client/index.js";

const WRITE_EVERY_MS = 200;
const READ_EVERY_MS = 1000;
const TIMEOUT_MS = 5000;

/**
 * @typedef {object} Report what has happened since the last report
 * @property {[key: string, revision: number][]} acknowledged
 * @property {string[]} failures the errors of the other writes, which may or may not have taken effect
 * @property {{ ms: number, end: number, load: number }} pause the longest time without an acknowledgement
 * @property {number} stallMs the longest time for which this thread itself did not get to run
 * @property {string[]} strangers the responses that came from another cluster
 */

const { directory, endpoints, login } = workerData;
/** @type {(file: string) => Buffer} */
const read = (file) => readFileSync(join(directory, file));
const tls = {
  certificates: () => ({ ca: read("ca.pem"), cert: read("writer.pem"), key: read("writer.key") }),
};
const access = { tls: endpoints[0].startsWith("https:") ? tls : undefined, ...login };
const writer = new Client({ endpoints, ...access });
/** @type {Map<string, { client: Client, isBusy: boolean }>} */
const readers = new Map();

let report = emptyReport();
let count = 0;
/** @type {{ key: string, clusterId: bigint } | undefined} */
let newest;
let acknowledgedAt = Date.now();
let tickedAt = Date.now();

/** @returns {Report} */
function emptyReport() {
  return { acknowledged: [], failures: [], pause: { ms: 0, end: 0, load: 0 }, stallMs: 0, strangers: [] };
}

/** @returns {void} */
function notePause() {
  const ms = Date.now() - acknowledgedAt;
  if (ms > report.pause.ms) report.pause = { ms, end: Date.now(), load: loadavg()[0] };
}

/** @returns {Promise<void>} */
async function write() {
  report.stallMs = Math.max(report.stallMs, Date.now() - tickedAt - WRITE_EVERY_MS);
  tickedAt = Date.now();
  const key = `/writer/${count++}`;
  try {
    const { header } = await writer.kv.put(key, "", { timeoutMs: TIMEOUT_MS });
    notePause();
    acknowledgedAt = Date.now();
    report.acknowledged.push([key, header.revision]);
    newest = { key, clusterId: header.clusterId };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    report.failures.push(error.message);
  }
}

/** @type {(endpoint: string, reader: { client: Client, isBusy: boolean }) => Promise<void>} */
async function lookForNewest(endpoint, reader) {
  if (newest === undefined || reader.isBusy) return;
  const { key, clusterId } = newest;
  reader.isBusy = true;
  try {
    const { header, kvs } = await reader.client.kv.get(key, { timeoutMs: TIMEOUT_MS });
    if (kvs.length === 0 || header.clusterId !== clusterId)
      report.strangers.push(`${endpoint} serves revision ${header.revision} without ${key}`);
  } catch (error) {
    // A machine that serves nothing is no second cluster.
    if (!(error instanceof EtcdError)) throw error;
  }
  reader.isBusy = false;
}

setInterval(write, WRITE_EVERY_MS);
setInterval(() => {
  for (const [endpoint, reader] of readers) lookForNewest(endpoint, reader);
}, READ_EVERY_MS);

// Each message sets the endpoints of the writer and of the reader, and is answered with a report.
parentPort.on("message", ({ endpoints, watched }) => {
  writer.setEndpoints(endpoints);
  for (const endpoint of watched.filter((one) => !readers.has(one)))
    readers.set(endpoint, { client: new Client({ endpoints: [endpoint], ...access }), isBusy: false });
  notePause();
  parentPort.postMessage(report);
  report = emptyReport();
});
