// The benchmark's archive section. It compares the put throughput of an etcd-ts member that runs with
// --backup-continuous and --audit-log with that of one without them. It then destroys a cluster under load,
// and measures how many seconds of acknowledged writes a restore from the archive lacks.

import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Endpoint, Pair } from "./endpoints.mjs";
import { bodyFile, h2load } from "./load.mjs";
import { Members } from "./members.mjs";
import { headerRevision, PUT, putRequest } from "./messages.mjs";
import { atLeast, atMost } from "./targets.mjs";

const ETCDUTL = fileURLToPath(new URL("../../bin/etcdutl", import.meta.url));
const WARM_UP_REQUESTS = 60_000;
/** A round outlasts the interval between two segments, so that each pays for the archive. */
const ROUND_SECONDS = 4.5;
const WRITERS = 20;
/** When the cluster is destroyed. The times fall on different points of the 4 s between two segments. */
const DESTROY_AFTER_MS = [5900, 7000, 7900];

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureArchive(pair, report, sizes, directory, ports) {
  report.begin("Archive: with --backup-continuous and --audit-log", "etcd-ts without them");
  for (const endpoint of pair.both) if (endpoint.owned) await endpoint.stop();
  const { command } = pair.ours;
  await measureThroughput(command, report, sizes, directory, ports);
  const losses = [];
  for (const afterMs of DESTROY_AFTER_MS.slice(0, sizes.maintenanceRounds))
    losses.push(await lostSeconds(command, afterMs, join(directory, `lost-${afterMs}`), ports));
  const name = "acknowledged writes lost with all members, worst";
  report.add({
    name,
    unit: "s",
    better: "lower",
    ours: Math.max(...losses),
    target: atMost(10, "s"),
    raw: losses,
    isShown: true,
  });
}

function backupFlags(location) {
  mkdirSync(location, { recursive: true });
  return [`--backup-dir=${location}`, "--backup-continuous"];
}

async function measureThroughput(command, report, { rounds, valueBytes, loadShare }, directory, ports) {
  const [on, off] = [new Endpoint("on", command), new Endpoint("off", command)];
  const pair = new Pair(on, off);
  const location = join(directory, "backups");
  const body = bodyFile(
    join(directory, "put"),
    putRequest(Buffer.from("side0001"), Buffer.alloc(valueBytes, "v")),
  );
  const load = (requests) =>
    pair.each((member) => h2load(member, PUT, 10, 10, requests, body, join(directory, "log")));
  const results = [];
  let puts = Math.ceil(WARM_UP_REQUESTS * loadShare);
  try {
    for (const member of pair.both) await member.place(directory, ports);
    on.flags.push(...backupFlags(location), `--audit-log=${join(directory, "audit.log")}`);
    for (const member of pair.both) await member.start();
    const [, { rate }] = await load(puts);
    const requests = Math.ceil(rate * ROUND_SECONDS * loadShare);
    for (let round = 0; round < rounds; round++) results.push(await load(requests));
    puts += rounds * requests;
  } finally {
    for (const member of pair.both) await member.stop();
  }
  const restored = restoredRevision(location, join(directory, "restored"));
  if (restored !== puts + 1) throw new Error(`the archive ends at revision ${restored}, after ${puts} puts`);
  const row = { name: "put 100 in flight: rate", unit: "req/s", target: atLeast(0.9), isShown: true };
  report.addMedian(row, results, "rate");
  report.addMedian({ name: "put 100 in flight: CPU time", unit: "us/req", better: "lower" }, results, "cpu");
}

/** Kills three members under load and deletes their data. Returns the age of the oldest write that is lost. */
async function lostSeconds(command, afterMs, directory, ports) {
  const location = join(directory, "backups");
  const members = new Members("doomed", [...command, ...backupFlags(location)]);
  /** When each revision was acknowledged. */
  const acknowledged = new Map();
  let destroyedAt = Number.POSITIVE_INFINITY;
  const write = async (client, key) => {
    const request = putRequest(Buffer.from(key), Buffer.alloc(256, "v"));
    try {
      for (;;) acknowledged.set(headerRevision(await client.unary(PUT, request)), performance.now());
    } catch (error) {
      if (performance.now() < destroyedAt) throw error;
    }
  };
  try {
    await members.create(directory, ports);
    const clients = await Promise.all(members.all.map((member) => member.dial()));
    const writers = Array.from({ length: WRITERS }, (_, i) => write(clients[i % clients.length], `key${i}`));
    await Promise.race([sleep(afterMs), ...writers]);
    destroyedAt = performance.now();
    await members.stop("SIGKILL");
    await Promise.all(writers);
  } finally {
    members.kill();
    members.removeData();
  }
  const restored = restoredRevision(location, join(directory, "restored"));
  let oldest = destroyedAt;
  for (const [revision, at] of acknowledged) if (revision > restored) oldest = Math.min(oldest, at);
  return (destroyedAt - oldest) / 1000;
}

/** Restores the newest state at a backup location, and returns its revision. */
function restoredRevision(location, dataDir) {
  const etcdutl = (...args) =>
    execFileSync(process.execPath, [ETCDUTL, "snapshot", ...args], { stdio: "pipe" });
  etcdutl("restore", location, `--data-dir=${dataDir}`);
  return JSON.parse(etcdutl("status", join(dataDir, "member/snap/db"), "-w", "json")).revision;
}
