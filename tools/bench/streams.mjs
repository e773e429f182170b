// The benchmark's streams section measures gRPC streams: creating watches, the latency of an event and of a
// lease renewal, and how fast watchers that start at an old revision catch up.

import { setTimeout as sleep } from "node:timers/promises";
import { putMany } from "./keys.mjs";
import {
  LEASE_GRANT,
  LEASE_KEEP_ALIVE,
  leaseGrantRequest,
  leaseKeepAliveRequest,
  putRequest,
  WATCH,
  WatchResponse,
  watchCreateRequest,
} from "./messages.mjs";
import { median, percentile } from "./report.mjs";
import { NO_WORSE } from "./targets.mjs";
import { WatchedPuts } from "./watched-puts.mjs";

const WATCHES = 5000;
const RENEWALS = 3000;
const LEASE_ID = 77;
const LAGGING = 10_000;
const PUTS_PER_KEY = 5;
const LAGGING_CONNECTIONS = 10;
const WATCHED_PUTS_PER_SECOND = 200;
const WATCHED_MS = 5000;
/**
 * Warm-up rounds, which are not counted. At 200 puts per second, a new member's JIT compiler is busy for
 * about 20 seconds. Its threads compete with the server and the client for the CPUs, which adds a few ms to
 * the p99.
 */
const WARM_UP_ROUNDS = 1;
const WARM_UP_ROUNDS_EVENTS = 5;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureStreams(pair, report, { watchRounds, watchersShare }) {
  const share = (count) => Math.ceil(count * watchersShare);
  report.begin("Streams");
  const measures = [
    [
      "watches created at once, a stream each",
      "watches/s",
      "higher",
      (e) => createStreams(e, share(WATCHES)),
    ],
    ["a lease renewed by 1 client: p99", "ms", "lower", (e) => renew(e, share(RENEWALS))],
    [
      "put to watch event, 1 client: p99",
      "ms",
      "lower",
      (e) => eventDelay(e, WATCHED_MS * watchersShare),
      WARM_UP_ROUNDS_EVENTS,
    ],
    [
      `${share(LAGGING)} watchers ${PUTS_PER_KEY} events behind`,
      "events/s",
      "higher",
      (e) => catchUp(e, share(LAGGING)),
    ],
  ];
  for (const [name, unit, better, measure, warmUpRounds = WARM_UP_ROUNDS] of measures) {
    for (let round = 0; round < warmUpRounds; round++) await pair.each(measure);
    const rounds = [];
    for (let round = 0; round < watchRounds; round++) rounds.push(await pair.each(measure));
    const side = (i) => median(rounds.map((round) => round[i]));
    report.add({ name, unit, better, ours: side(0), other: side(1), target: NO_WORSE, raw: rounds });
  }
}

/** Opens a stream for each watch, on ten connections. Returns watches per second. */
async function createStreams(endpoint, count) {
  const connections = 10;
  const clients = await Promise.all(Array.from({ length: connections }, () => endpoint.dial()));
  let left = count;
  let next = 0;
  const began = performance.now();
  await new Promise((resolve, reject) => {
    const open = (client) => {
      const response = new WatchResponse();
      const stream = client.open(WATCH, {
        onMessage(buf, start, end) {
          response.read(buf, start, end, () => {});
          if (!response.created) return;
          stream.cancel();
          if (--left === 0) resolve();
          else if (next < count) open(client);
        },
        onEnd(error) {
          if (error?.message !== "cancelled") reject(error);
        },
      });
      stream.send(watchCreateRequest(Buffer.from(`new/${next++}`)));
    };
    for (let i = 0; i < connections * 10 && next < count; i++) open(clients[i % connections]);
  });
  const seconds = (performance.now() - began) / 1000;
  for (const client of clients) client.close();
  return count / seconds;
}

/** Renews one lease repeatedly on one stream. Returns the p99 latency in ms. */
async function renew(endpoint, count) {
  const client = await endpoint.dial();
  // A lease of this id may be left over from the last round.
  await client.unary(LEASE_GRANT, leaseGrantRequest(LEASE_ID, 600)).catch(() => {});
  const request = leaseKeepAliveRequest(LEASE_ID);
  const times = [];
  await new Promise((resolve, reject) => {
    let sent = performance.now();
    const stream = client.open(LEASE_KEEP_ALIVE, {
      onMessage() {
        const now = performance.now();
        times.push(now - sent);
        if (times.length === count) return resolve();
        sent = now;
        stream.send(request);
      },
      onEnd: reject,
    });
    stream.send(request);
  });
  client.close();
  return percentile(
    times.sort((a, b) => a - b),
    0.99,
  );
}

async function eventDelay(endpoint, ms) {
  const puts = await WatchedPuts.start(endpoint, WATCHED_PUTS_PER_SECOND);
  await sleep(ms);
  return percentile(await puts.stop(), 0.99);
}

let runs = 0;

/**
 * Puts keys, and then watches them from revision 1. Returns events per second, measured from the first watch
 * request to the last event.
 */
async function catchUp(endpoint, watchers) {
  const prefix = `behind/${runs++}/`;
  const keys = Array.from({ length: watchers }, (_, i) => Buffer.from(`${prefix}${i}`));
  const value = Buffer.alloc(64, "b");
  await putMany(endpoint, watchers * PUTS_PER_KEY, (i) => putRequest(keys[i % watchers], value));
  const clients = await Promise.all(Array.from({ length: LAGGING_CONNECTIONS }, () => endpoint.dial()));
  const response = new WatchResponse();
  const total = watchers * PUTS_PER_KEY;
  let events = 0;
  const began = performance.now();
  await new Promise((resolve, reject) => {
    const observer = {
      onMessage(buf, start, end) {
        response.read(buf, start, end, () => events++);
        if (events === total) resolve();
      },
      onEnd: reject,
    };
    const streams = clients.map((client) => client.open(WATCH, observer));
    keys.forEach((key, i) => {
      streams[i % streams.length].send(watchCreateRequest(key, 1));
    });
  });
  const seconds = (performance.now() - began) / 1000;
  for (const client of clients) client.close();
  return total / seconds;
}
