// The loads of the long-requests section that could hold a member's only thread. Each one prepares the cluster,
// and passes the work to `measure`. Their sizes are proportional to `keys`.

import { Agent, get } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import {
  bytesField,
  findField,
  LEASE_GRANT,
  leaseGrantRequest,
  numberField,
  PUT,
  prefixEnd,
  putRequest,
  RANGE,
  rangeRequest,
  TXN,
  WATCH,
  WatchResponse,
  watchCreateRequest,
} from "./messages.mjs";

const LOCK = "/v3lockpb.Lock/Lock";
const TIME_TO_LIVE = "/etcdserverpb.Lease/LeaseTimeToLive";
const TXN_OPS = 128;
const WATCHERS_PER_STREAM = 10;
const PUTS = 200;
/** The IDs of these loads' leases begin here. */
const LEASE = 1_000_000;
export const WAIT_MS_MAX = 120_000;

/**
 * @typedef {object} Site
 * @property {import("./endpoints.mjs").Endpoint} leader
 * @property {import("./endpoints.mjs").Endpoint} follower
 * @property {import("./http2.mjs").Http2Client} client a connection to the leader
 * @property {number} keys
 * @property {(name: string, work: () => Promise<unknown>) => Promise<void>} measure
 */

/** @type {Record<string, (site: Site) => Promise<void>>} */
export const LONG_LOADS = { watchers, ranges, locks, metrics, lists };

/** @param {Site} site */
function watchers(site) {
  return writeWatchedKey(site, "watchers", () => undefined);
}

/** @param {Site} site */
function ranges(site) {
  return writeWatchedKey(site, "ranges", (i) => Buffer.from(`watched/${i}`));
}

/** @param {Site} site @param {string} name @param {(watcher: number) => Buffer | undefined} rangeEndOf */
async function writeWatchedKey({ leader, client, keys, measure }, name, rangeEndOf) {
  const key = Buffer.from("watched");
  const streams = Math.ceil(keys / 20 / WATCHERS_PER_STREAM);
  const count = streams * WATCHERS_PER_STREAM;
  const watching = await leader.dial();
  const response = new WatchResponse();
  let events = 0;
  const onMessage = (buf, start, end) => response.read(buf, start, end, () => events++);
  for (let i = 0; i < streams; i++) {
    // A stream that fails shows as missing events.
    const stream = watching.open(WATCH, { onMessage, onEnd() {} });
    for (let j = 0; j < WATCHERS_PER_STREAM; j++)
      stream.send(watchCreateRequest(key, 0, rangeEndOf(i * WATCHERS_PER_STREAM + j)));
  }
  await untilWatchers(leader, count);
  const put = (bytes) => client.unary(PUT, putRequest(key, Buffer.alloc(bytes)));
  await measure(`${name} of small puts`, async () => {
    await repeat(PUTS, 1, () => put(8));
    await until("all events", () => events === PUTS * count);
  });
  // The watchers fall back on history. All events would be 800 GB, so their client leaves after the first ones.
  await measure(`${name} of large puts`, async () => {
    await repeat(5 * PUTS, PUTS, () => put(16_000));
    await until("the first large events", () => events >= (PUTS + 1) * count);
    watching.close();
    await untilWatchers(leader, 0);
  });
}

/** @param {Site} site */
async function locks({ leader, client, keys, measure }) {
  const count = Math.ceil(keys / 100);
  await repeat(count, 100, (i) => client.unary(LEASE_GRANT, leaseGrantRequest(LEASE + 1 + i, 3600)));
  const waiting = await leader.dial();
  const name = Buffer.from("lock");
  await measure("flood of locks", async () => {
    for (let i = 0; i < count; i++) {
      const request = Buffer.concat([bytesField(1, name), numberField(2, LEASE + 1 + i)]);
      // A call that fails shows as a missing watcher.
      waiting.call(LOCK, request, { onMessage() {}, onEnd() {} });
    }
    await untilWatchers(leader, count - 1);
  });
  await measure("lost connection with locks", async () => {
    waiting.close();
    const request = rangeRequest(name, { end: prefixEnd(name), countOnly: true });
    await until(
      "the waiters' cleanup",
      async () => findField(await client.unary(RANGE, request), 4).value === 1,
    );
  });
}

/** @param {Site} site */
async function metrics({ leader, keys, measure }) {
  const connections = Math.ceil(keys / 2000);
  const agent = new Agent({ keepAlive: true, maxFreeSockets: connections });
  const read = (path) =>
    new Promise((resolve, reject) => {
      get(leader.origin + path, { agent }, (response) => {
        if (response.statusCode !== 200) reject(new Error(`${path} has status ${response.statusCode}`));
        response.resume().on("end", resolve);
      }).on("error", reject);
    });
  await repeat(connections, connections, () => read("/version"));
  await measure("flood of /metrics", () => repeat(4 * connections, connections, () => read("/metrics")));
  agent.destroy();
}

/** @param {Site} site */
async function lists({ follower, client, keys, measure }) {
  const prefix = Buffer.from("list/");
  const keyOf = (i) => Buffer.from(`${prefix}${String(i).padStart(20, "0")}`);
  await client.unary(LEASE_GRANT, leaseGrantRequest(LEASE, 3600));
  await fill(client, keys, (i) =>
    Buffer.concat([putRequest(keyOf(i), Buffer.alloc(8)), numberField(3, LEASE)]),
  );
  const list = async (through, path, request) => {
    const { length } = await through.unary(path, request);
    if (length < keys * keyOf(0).length) throw new Error(`${path} has returned only ${length} bytes`);
  };
  const txn = bytesField(2, bytesField(1, rangeRequest(prefix, { end: prefixEnd(prefix) })));
  await measure("list in a transaction", () => list(client, TXN, txn));
  const forwarding = await follower.dial();
  await measure("keys of a lease", async () => {
    const request = Buffer.concat([numberField(1, LEASE), numberField(2, 1)]);
    for (const through of [client, forwarding]) await list(through, TIME_TO_LIVE, request);
  });
  forwarding.close();
}

/**
 * Writes `keys` keys in transactions.
 * @param {Site["client"]} client @param {number} keys @param {(i: number) => Buffer} putOf
 * @returns {Promise<void>}
 */
export function fill(client, keys, putOf) {
  return repeat(Math.ceil(keys / TXN_OPS), 8, (txn) => {
    const length = Math.min(TXN_OPS, keys - txn * TXN_OPS);
    const puts = Array.from({ length }, (_, i) => bytesField(2, bytesField(2, putOf(txn * TXN_OPS + i))));
    return client.unary(TXN, Buffer.concat(puts));
  });
}

/** @param {number} times @param {number} inFlight @param {(i: number) => Promise<unknown>} call */
async function repeat(times, inFlight, call) {
  let next = 0;
  const work = async () => {
    while (next < times) await call(next++);
  };
  await Promise.all(Array.from({ length: inFlight }, work));
}

/** @param {Site["leader"]} member @param {number} count */
function untilWatchers({ origin }, count) {
  return until(`${count} watchers`, async () =>
    (await (await fetch(`${origin}/metrics`)).text()).includes(
      `\netcd_debugging_mvcc_watcher_total ${count}\n`,
    ),
  );
}

/** @param {string} what @param {() => boolean | Promise<boolean>} isDone */
async function until(what, isDone) {
  for (const began = performance.now(); !(await isDone()); await sleep(50))
    if (performance.now() - began > WAIT_MS_MAX) throw new Error(`timed out waiting for ${what}`);
}
