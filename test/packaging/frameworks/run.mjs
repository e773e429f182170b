#!/usr/bin/env node
// npm run suite frameworks [-- NAME...]: three small applications, each in the directory of its name. Each is
// installed from the packed packages, built, and run as two replicas that know one address for a cluster of
// three. Their clients have no option but `endpoints`. All have the same routes:
//
//   GET  /api/state   the key config/flag from a view
//   POST /api/visit   counts a visit with a transaction
//   GET  /api/fail    makes a call that fails, and logs its error
//
// The elected replica keeps writing its name into the key `active`.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Etcd } from "etcd-ts/embed";
import { ErrLeaseNotFound } from "etcd-ts/proto";
import { npm, packBoth } from "../package/pack.mjs";
import { eventually, Replica } from "./replica.mjs";
import { Service } from "./service.mjs";

const START_MS = 120_000;
/** A write to a silent member ends within about ten seconds. */
const RECOVERY_MS = 15_000;
const HANDOVER_MS = 1000;
const ENV = { ...process.env, NODE_OPTIONS: "", NEXT_TELEMETRY_DISABLED: "1", NO_COLOR: "1" };
const NEXT = "node_modules/next/dist/bin/next";

/** `ours` and `packages` are installed, each entry of `build` runs once, and `start` runs as a replica. */
const APPLICATIONS = {
  fastify: { ours: ["etcd-ts-client"], packages: { fastify: "5" }, build: [], start: ["app.mjs"] },
  nest: {
    ours: ["etcd-ts-client", "etcd-ts"],
    packages: {
      ...{ "@nestjs/common": "12", "@nestjs/core": "12", "@nestjs/platform-express": "12" },
      ...{ "@nestjs/testing": "12", "reflect-metadata": "0.2", rxjs: "7" },
      ...{ "@types/jest": "30", "@types/node": "26", jest: "30", "ts-jest": "29", typescript: "5.9" },
    },
    build: [
      ["node_modules/typescript/bin/tsc"],
      // Without the flag, jest cannot load Nest, which has only ES modules.
      ["--experimental-vm-modules", "node_modules/jest/bin/jest.js", "--preset=ts-jest", "--roots=src"],
    ],
    start: ["dist/main.js"],
  },
  next: {
    ours: ["etcd-ts"],
    packages: { next: "16", react: "19", "react-dom": "19" },
    build: [[NEXT, "build"]],
    start: [NEXT, "start", "--hostname", "127.0.0.1"],
    env: { NEXT_MANUAL_SIG_HANDLE: "true" },
    alsoCheck: checkNext,
  },
};

/** Next.js gives the page a copy of the package of its own, and its bundler must cope with the server too. */
async function checkNext(replica) {
  assert.match(await (await replica.request("/")).text(), /The flag is first, and this is visit 3\./);
  assert.deepEqual(await replica.call("embedded"), { greeting: "hello", isAdvised: true });
}

async function install(name, { ours, packages, build }, archives, home) {
  cpSync(join(import.meta.dirname, name), home, { recursive: true });
  const dependencies = { ...packages, ...Object.fromEntries(ours.map((each) => [each, archives[each]])) };
  writeFileSync(join(home, "package.json"), JSON.stringify({ private: true, dependencies, jest: {} }));
  await npm(home, "install", "--ignore-scripts");
  for (const args of build) await promisify(execFile)(process.execPath, args, { cwd: home, env: ENV });
}

/** Writes the flag, and waits until every replica shows it and can write. */
async function untilWorking(replicas, keys, flag, limitMs) {
  const began = performance.now();
  await eventually("the flag is written", limitMs, () => keys.put("config/flag", flag).then(() => true));
  const left = () => limitMs - (performance.now() - began);
  const works = async (replica) =>
    (await replica.call("state")).flag === flag && (await replica.call("visit", "POST")).visits > 0;
  await Promise.all(replicas.map((one) => eventually(`${one.name} works`, left(), () => works(one))));
  await keys.delete("active");
  await eventually("the leader writes", left(), () => keys.get("active"));
  return performance.now() - began;
}

async function checkFailedCall(replica) {
  assert.deepEqual(await replica.call("fail"), { isLeaseNotFound: true });
  await eventually("the error is logged", RECOVERY_MS, () =>
    replica.output.includes(ErrLeaseNotFound.message),
  );
}

/** Freezes the member that the replicas are connected to. The service then sends new connections to `next`. */
async function loseMember({ cluster, service, replicas }, lost, next) {
  assert.equal(service.member, cluster.endpoints[lost]);
  service.silence();
  cluster.freeze(lost);
  service.member = cluster.endpoints[next];
  const keys = cluster.client({ endpoints: [service.member], callTimeoutMs: 1000 }).namespace("");
  const ms = await untilWorking(replicas, keys, `without ${lost}`, RECOVERY_MS);
  cluster.thaw(lost);
  return ms;
}

/** Stops the leader, and returns the milliseconds until the other replica has written as the leader. */
async function handOver(replicas, keys) {
  // A leader whose write has failed resigns, and pauses before it campaigns again.
  await eventually(
    "both replicas campaign",
    RECOVERY_MS,
    async () => (await keys.list("scheduler/")).size === 2,
  );
  const active = await keys.get("active");
  const [leader, successor] = replicas[0].name === active ? replicas : replicas.toReversed();
  leader.child.kill("SIGTERM");
  const ms = await eventually(
    "the handover",
    START_MS,
    async () => (await keys.get("active")) === successor.name,
  );
  await eventually("the leader exits", RECOVERY_MS, () => leader.hasExited);
  assert.ok(ms < HANDOVER_MS, `the handover took ${ms.toFixed(0)} ms`);
  return ms;
}

async function exercise({ start, env, alsoCheck }, home, replicas) {
  const cluster = await Etcd.cluster(3, { memory: true });
  const service = new Service();
  try {
    const leader = await cluster.leader();
    const [follower, last] = [(leader + 1) % 3, (leader + 2) % 3];
    service.member = cluster.endpoints[follower];
    const settings = { ...ENV, ...env, ETCD: await service.listen() };
    for (const name of ["a", "b"]) replicas.push(await Replica.launch(name, start, home, settings));
    const keys = cluster.client({ endpoints: [cluster.endpoints[last]] }).namespace("");
    await untilWorking(replicas, keys, "first", START_MS);
    assert.equal(await keys.get("visits"), "2");
    await alsoCheck?.(replicas[0]);
    await checkFailedCall(replicas[0]);

    const running = { cluster, service, replicas };
    const followerMs = await loseMember(running, follower, leader);
    const leaderMs = await loseMember(running, leader, last);
    const handoverMs = await handOver(replicas, keys);
    const [first, second, third] = [followerMs, leaderMs, handoverMs].map((ms) => (ms / 1000).toFixed(2));
    return `works ${first} s after a follower fell silent and ${second} s after the leader; hands over in ${third} s`;
  } finally {
    for (const { child } of replicas) child.kill("SIGKILL");
    service.close();
    await cluster.stop();
  }
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(APPLICATIONS);
for (const name of names)
  assert.ok(
    Object.hasOwn(APPLICATIONS, name),
    `${name} is not one of ${Object.keys(APPLICATIONS).join(", ")}`,
  );
const directory = mkdtempSync(join(tmpdir(), "etcd-frameworks-"));
try {
  const archives = await packBoth(directory);
  for (const name of names) {
    const replicas = [];
    try {
      await install(name, APPLICATIONS[name], archives, join(directory, name));
      console.log(
        `${name.padEnd(8)} ok: ${await exercise(APPLICATIONS[name], join(directory, name), replicas)}`,
      );
    } catch (error) {
      process.exitCode = 1;
      console.log(`${name.padEnd(8)} FAILED:`, error);
      for (const replica of replicas) console.log(`--- ${replica.name}\n${replica.output.slice(-4000)}`);
    }
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
