// Takes the soak test's sample once a second: the file sizes, the member's memory, and the amount written.

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { memory } from "../../../tools/bench/endpoints.mjs";
import { MEBIBYTE } from "../../../tools/bench/report.mjs";

const DATABASE = "db";

/**
 * @typedef {object} Sample sizes in bytes
 * @property {number} seconds since the process began
 * @property {number} writes so far
 * @property {number} current keys and values
 * @property {number} live the same, and the older ones that automatic compaction keeps
 * @property {number} database the file that is in use
 * @property {number} copy the file that a rewrite is making; 0 while there is none
 * @property {number} inUse what the member says is in use of the database
 * @property {number} log
 * @property {number} anonymous resident memory without mapped files
 * @property {number} heap of JavaScript
 */

/** @returns {Promise<Sample>} */
export async function takeSample(endpoint, writer) {
  const metrics = await readMetrics(endpoint);
  const snap = sizes(join(endpoint.dataDir, "member/snap"));
  const log = sizes(join(endpoint.dataDir, "member/wal"));
  const history = writer.historySince(metrics("etcd_debugging_mvcc_compact_revision"));
  return {
    seconds: performance.now() / 1000,
    writes: writer.writes,
    current: writer.liveBytes,
    live: writer.liveBytes + history,
    database: snap.get(DATABASE) ?? 0,
    copy: snap.get(`${DATABASE}.new`) ?? 0,
    inUse: metrics("etcd_mvcc_db_total_size_in_use_in_bytes"),
    log: [...log.values()].reduce((sum, size) => sum + size, 0),
    anonymous: memory(endpoint.pid).anonymous,
    heap: metrics("nodejs_heap_size_used_bytes"),
  };
}

/** File sizes by name. Files come and go meanwhile. */
function sizes(folder) {
  const found = new Map();
  for (const name of readdirSync(folder)) {
    const size = statSync(join(folder, name), { throwIfNoEntry: false })?.size;
    if (size !== undefined) found.set(name, size);
  }
  return found;
}

async function readMetrics({ host, port }) {
  const answer = await fetch(`http://${host}:${port}/metrics`);
  const text = await answer.text();
  return (name) => Number(text.match(new RegExp(`^${name} (.+)$`, "m"))?.[1]);
}

const COLUMNS = [
  "time, s",
  "writes/s",
  "current",
  "live",
  "database",
  "of live",
  "in use",
  "copy",
  "log",
  "memory",
  "heap",
];

export function printHeading() {
  console.log(COLUMNS.map((name) => name.padStart(10)).join(""));
}

/** Prints the last of these samples, and the rate since the first. */
export function printLine(samples) {
  const first = samples[0];
  const last = samples.at(-1);
  const { current, live, database, inUse, copy, log, anonymous, heap } = last;
  const rate = (last.writes - first.writes) / (last.seconds - first.seconds);
  const mebibytes = (bytes) => (bytes / MEBIBYTE).toFixed(0);
  const columns = [
    last.seconds.toFixed(0),
    rate.toFixed(0),
    mebibytes(current),
    mebibytes(live),
    mebibytes(database),
    (database / live).toFixed(2),
    ...[inUse, copy, log, anonymous, heap].map(mebibytes),
  ];
  console.log(columns.map((text) => text.padStart(10)).join(""));
}
