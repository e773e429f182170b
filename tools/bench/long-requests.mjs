// The benchmark's long-requests section checks that three members keep their leader, and renew and expire leases on
// time, while they apply slow transactions and the delete of many watched keys, and under long-loads.mjs.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fill, LONG_LOADS, WAIT_MS_MAX } from "./long-loads.mjs";
import {
  bytesField,
  findField,
  LEASE_GRANT,
  LEASE_KEEP_ALIVE,
  leaseGrantRequest,
  leaseKeepAliveRequest,
  numberField,
  PUT,
  prefixEnd,
  putRequest,
  RANGE,
  rangeRequest,
  STATUS,
  TXN,
  WATCH,
  WatchResponse,
} from "./messages.mjs";
import { atMost } from "./targets.mjs";

const DELETE_RANGE = "/etcdserverpb.KV/DeleteRange";
const PREFIX = Buffer.from("long/");
/** The fields `key` and `range_end` of a delete or a watch. */
const ALL = rangeRequest(PREFIX, { end: prefixEnd(PREFIX) });
const TTL_SECONDS = 2;
/** The keys whose values each slow transaction compares, if there are enough. */
const COMPARED_KEYS = 500_000;

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureLongRequests(pair, report, { keys, workloads }, directory) {
  report.begin(`Long requests: ${keys} keys on three members`);
  const pauses = join(directory, "pauses");
  await restartWithProbe(pair.ours, pauses);
  const chosen = new RegExp(workloads);
  const [ours, other] = await pair.each(async (members) => ({
    ...(chosen.test("writes") ? await run(members, keys) : {}),
    ...(members === pair.ours ? await runLoads(members, keys, chosen) : {}),
  }));
  for (const part of Object.values(ours)) Object.assign(part, longestPause(pauses, part));
  const row = (part, name, unit, field, max) => {
    if (ours[part]?.[field] === undefined) return;
    const target = max === undefined ? undefined : atMost(max, unit);
    report.add({
      name: `${part}: ${name}`,
      unit,
      better: "lower",
      ours: ours[part][field],
      other: other[part]?.[field],
      target,
      isShown: true,
    });
  };
  row("transactions", "the slowest one", "ms", "slowestMs");
  row("transactions", "abandoned lease of 2 s", "ms", "abandonedMs", TTL_SECONDS * 1000 + 5000);
  row("delete", "until all watchers have it", "ms", "watchedMs");
  for (const part of Object.keys(ours)) {
    row(part, "duration", "ms", "tookMs");
    row(part, "longest event-loop pause", "ms", "pauseMs", 250);
    row(part, "most CPU time in one pause", "ms", "pauseCpuMs");
    row(part, "leader changes", "terms", "terms", 0);
    row(part, "renewed leases lost", "leases", "lost", 0);
  }
}

async function restartWithProbe(members, file) {
  writeFileSync(file, "");
  const probe = new URL("./pause-probe.mjs", import.meta.url);
  probe.searchParams.set("file", file);
  await members.stop();
  for (const member of members.all) member.command = member.command.toSpliced(1, 0, `--import=${probe}`);
  await Promise.all(members.all.map((member) => member.start()));
}

function longestPause(file, { fromMs, toMs }) {
  const lines = readFileSync(file, "utf8")
    .split("\n")
    .map((line) => line.split(" ").map(Number));
  const during = lines.filter(([atMs]) => atMs >= fromMs && atMs <= toMs);
  const most = (column) => during.reduce((max, line) => Math.max(max, line[column]), 0);
  return { pauseMs: most(1), pauseCpuMs: most(2) };
}

async function run(members, keys) {
  await members.ready();
  const writer = await (await members.leader()).dial();
  const watchers = await Promise.all(members.all.map((member) => member.dial()));
  await fill(writer, keys, (i) => putOf(keyOf(i)));
  const results = {
    transactions: await besideLeases(members, () => abandonLease(writer, watchers[0])),
    delete: await besideLeases(members, () => deleteWatched(writer, watchers, keys)),
  };
  for (const client of [writer, ...watchers]) client.close();
  return results;
}

/** @param {import("./members.mjs").Members} members @param {number} keys @param {RegExp} chosen */
async function runLoads(members, keys, chosen) {
  const results = {};
  const measure = async (name, work) => {
    results[name] = await besideLeases(members, async () => {
      const began = performance.now();
      await work();
      return { tookMs: performance.now() - began };
    });
  };
  for (const [name, load] of Object.entries(LONG_LOADS)) {
    if (!chosen.test(name)) continue;
    await members.ready();
    const leader = await members.leader();
    const client = await leader.dial();
    await load({ leader, follower: members.all.find((member) => member !== leader), client, keys, measure });
    client.close();
  }
  return results;
}

const keyOf = (i) => Buffer.from(`${PREFIX}${String(i).padStart(20, "0")}`);
const putOf = (key) => putRequest(key, Buffer.alloc(32, "v"));

let lastLease = 0;

/** Puts a key with a new lease. */
async function leaseKey(client) {
  const id = ++lastLease;
  const key = Buffer.from(`leased/${id}`);
  await client.unary(LEASE_GRANT, leaseGrantRequest(id, TTL_SECONDS));
  await client.unary(PUT, Buffer.concat([putRequest(key, key), numberField(3, id)]));
  return { id, key };
}

/** Runs `work` while one lease is renewed through each member, and counts the lost leases and the new terms. */
async function besideLeases(members, work) {
  await members.ready();
  const holders = await Promise.all(members.all.map(holdLease));
  const term = async () => findField(await holders[0].client.unary(STATUS, Buffer.alloc(0)), 6).value;
  const [before, fromMs] = [await term(), Date.now()];
  const result = await work();
  // The database commit and a lease's revocation come later.
  await sleep(2 * TTL_SECONDS * 1000);
  await members.ready();
  const counts = { terms: (await term()) - before, lost: 0, fromMs, toMs: Date.now() };
  for (const { client, key, timer } of holders) {
    if (findField(await client.unary(RANGE, rangeRequest(key)), 2) === undefined) counts.lost++;
    clearInterval(timer);
    client.close();
  }
  return { ...result, ...counts };
}

async function holdLease(member) {
  const client = await member.dial();
  const { id, key } = await leaseKey(client);
  // A failed renewal shows as a lost lease.
  const renew = () =>
    client.call(LEASE_KEEP_ALIVE, leaseKeepAliveRequest(id), { onMessage() {}, onEnd() {} });
  renew();
  return { client, key, timer: setInterval(renew, (TTL_SECONDS * 1000) / 3) };
}

/** Resolves once the watch exists. Its `done` resolves after `count` events. */
function watch(client, request, count) {
  return new Promise((onCreated, onFailed) => {
    const response = new WatchResponse();
    let left = count;
    const done = new Promise((resolve, reject) => {
      const onMessage = (buf, start, end) => {
        response.read(buf, start, end, () => left--);
        if (response.canceled) reject(new Error("a watch was canceled"));
        else if (response.created) onCreated({ done });
        else if (left === 0) resolve();
      };
      client.open(WATCH, { onMessage, onEnd: reject }).send(bytesField(1, request));
      setTimeout(() => reject(new Error(`${left} events have not arrived`)), WAIT_MS_MAX).unref();
    });
    done.catch(onFailed);
  });
}

/** etcd times out a request after 7 s, and applies it all the same. */
function ignoreTimeout(error) {
  if (!/timed(%20| )out/.test(error.message)) throw error;
}

async function abandonLease(writer, watcher) {
  // The values of a range are not empty: result NOT_EQUAL, target VALUE.
  const range = [bytesField(3, PREFIX), bytesField(64, keyOf(COMPARED_KEYS))];
  const compare = bytesField(1, Buffer.concat([numberField(1, 3), numberField(2, 3), ...range]));
  const txn = Buffer.concat([compare, bytesField(2, bytesField(2, putOf(Buffer.from("slow"))))]);
  const began = performance.now();
  const { done } = await watch(watcher, bytesField(1, (await leaseKey(watcher)).key), 1);
  const result = { slowestMs: 0, abandonedMs: undefined };
  const send = async () => {
    while (result.abandonedMs === undefined) {
      const sentAt = performance.now();
      await writer.unary(TXN, txn).catch(ignoreTimeout);
      result.slowestMs = Math.max(result.slowestMs, performance.now() - sentAt);
    }
  };
  const expiry = done.finally(() => {
    result.abandonedMs = performance.now() - began;
  });
  await Promise.all([expiry, send(), send()]);
  return result;
}

async function deleteWatched(writer, watchers, keys) {
  const withPrevKv = Buffer.concat([ALL, numberField(6, 1)]);
  const watches = await Promise.all(watchers.map((client) => watch(client, withPrevKv, keys)));
  const began = performance.now();
  await Promise.all([
    writer.unary(DELETE_RANGE, ALL).catch(ignoreTimeout),
    ...watches.map(({ done }) => done),
  ]);
  return { watchedMs: performance.now() - began };
}
