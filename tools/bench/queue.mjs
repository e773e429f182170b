// The benchmark's queue section compares our work queue on etcd-ts with BullMQ on Redis. Both servers fsync
// every write to the same disk before they respond.

import { execFile, spawn } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { Ports } from "./endpoints.mjs";
import { atLeast, NO_WORSE } from "./targets.mjs";

const PROGRAM = fileURLToPath(new URL("queue-load.mjs", import.meta.url));
const JOBS = 20_000;
const run = promisify(execFile);

/** @param {import("./endpoints.mjs").Pair} pair @param {import("./report.mjs").Report} report */
export async function measureQueue(pair, report, { rounds, loadShare }) {
  report.begin("Work queue: beside BullMQ on Redis", `BullMQ ${versionOf("bullmq")}`);
  const port = await new Ports().take();
  const redis = await startRedis(port, join(dirname(pair.ours.dataDir), "redis"));
  pair.other.freeze();
  try {
    const measure = async (library, port) => {
      const args = [PROGRAM, library, `127.0.0.1:${port}`, Math.ceil(JOBS * loadShare)];
      return JSON.parse((await run(process.execPath, args.map(String))).stdout);
    };
    const results = [];
    for (let round = 0; round < rounds; round++) {
      results.push([await measure("ours", new URL(pair.ours.origin).port), await measure("bullmq", port)]);
    }
    const rate = { unit: "jobs/s", target: atLeast(1) };
    report.addMedian({ name: "jobs added, 100 at a time", ...rate }, results, "added");
    report.addMedian({ name: "jobs done, 50 at a time", ...rate }, results, "done");
    const latency = { unit: "ms", better: "lower", target: NO_WORSE };
    report.addMedian({ name: "a job's latency, p50", ...latency }, results, "p50");
    report.addMedian({ name: "a job's latency, p99", ...latency }, results, "p99");
  } finally {
    pair.other.thaw();
    redis.kill();
  }
}

function versionOf(name) {
  return JSON.parse(readFileSync(createRequire(import.meta.url).resolve(`${name}/package.json`), "utf8"))
    .version;
}

async function startRedis(port, directory) {
  mkdirSync(directory);
  const settings = {
    port,
    bind: "127.0.0.1",
    dir: directory,
    appendonly: "yes",
    appendfsync: "always",
    save: "",
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const redis = spawn("redis-server", args, { stdio: "ignore" });
  const failed = new Promise((_, reject) => {
    redis.once("error", () => reject(new Error("redis-server is missing: apt install redis-server")));
    redis.once("exit", (code) => reject(new Error(`redis-server ended with ${code}`)));
  });
  failed.catch(() => {});
  while (!(await Promise.race([responses(port), failed])))
    await new Promise((resolve) => setTimeout(resolve, 50));
  return redis;
}

function responses(port) {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}
