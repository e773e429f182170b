// Sends heavy but honest traffic (scenarios.go) through etcd's Go client and the JSON gateway, over mTLS.
// Whatever succeeds on the Go etcd must succeed on etcd-ts, without a memory limit and at 512 MiB.
// To save time, the short form asks the Go etcd only after a failure.
// It needs Go, OpenSSL, and root for the memory cgroups.
//
//   npm run suite honest -- [--short] [--seed N] [--members 3] [--only largePuts,massReconnect]
//                           [--targets unlimited,limited,etcd] [--limit-mib 512] [--etcd FILE]

import { execFile, execFileSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { buildGoProgram } from "../../../tools/bench/go-program.mjs";
import { newMember, newPlaces } from "../../support/harness.mjs";
import { MemoryCgroup } from "../memory/cgroup.mjs";

const ROOT = join(import.meta.dirname, "../../..");
const TARGETS = ["unlimited", "limited", "etcd"];
/** The scenarios of one row share a cluster. */
const CLUSTERS = [
  {
    flags: [],
    names: ["largePuts", "smallCalls", "jsonBursts", "pausedClients", "largeDelete", "massReconnect"],
  },
  { flags: ["--max-txn-ops=100000", "--max-request-bytes=10485760"], names: ["raisedFlags"] },
];

const { values: options } = parseArgs({
  options: {
    short: { type: "boolean", default: false },
    seed: { type: "string", default: String(randomInt(1e9)) },
    members: { type: "string", default: "3" },
    only: { type: "string" },
    targets: { type: "string" },
    "limit-mib": { type: "string", default: "512" },
    etcd: { type: "string", default: join(ROOT, "bin/etcd") },
  },
});
const scenarios = chosen(
  "only",
  CLUSTERS.flatMap(({ names }) => names),
);
const targets = chosen("targets", TARGETS);
if (targets.includes("limited") && process.getuid() !== 0)
  throw new Error("a memory cgroup needs root; without it, pass --targets etcd,unlimited");

const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => interruption.abort());

const directory = mkdtempSync(join(tmpdir(), "etcd-honest-"));
const program = join(ROOT, ".cache/honest");
const tls = {
  ca: join(directory, "cert.pem"),
  cert: join(directory, "cert.pem"),
  key: join(directory, "key.pem"),
};
/** The scenarios that have failed on each target. */
const failed = { etcd: [], unlimited: [], limited: [] };
try {
  prepare();
  for (const target of targets) {
    const hasPassed = target !== targets[0] && failed.unlimited.length + failed.limited.length === 0;
    if (target === "etcd" && options.short && hasPassed) continue;
    for (const cluster of CLUSTERS) await runCluster(target, cluster);
  }
} finally {
  rmSync(directory, { recursive: true });
}
const isWorse = [...failed.unlimited, ...failed.limited].some((name) => !failed.etcd.includes(name));
if (failed.etcd.length > 0)
  console.log(`Not compared, because the Go etcd failed: ${failed.etcd.join(", ")}`);
// If the Go etcd fails that often, the suite itself is broken.
if (isWorse || failed.etcd.length > scenarios.length / 2) {
  console.log(
    `FAILED. To repeat: npm run suite honest -- ${process.argv.slice(2).join(" ")} --seed ${options.seed}`,
  );
  process.exit(1);
}
console.log(`Passed with seed ${options.seed}.`);

function chosen(option, all) {
  const names = options[option]?.split(",") ?? all;
  if (!names.every((name) => all.includes(name))) throw new Error(`--${option} takes ${all.join(", ")}`);
  return names;
}

/** Builds the client, and makes a certificate. */
function prepare() {
  buildGoProgram(import.meta.dirname, program);
  const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=honest -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", [...request.split(" "), "-out", tls.cert, "-keyout", tls.key], { stdio: "pipe" });
}

function serverOf(target) {
  if (target !== "etcd") return options.etcd;
  return join(
    execFileSync(join(ROOT, "scripts/reference-etcd-3.7"), { encoding: "utf8", stdio: "pipe" }).trim(),
    "etcd",
  );
}

async function runCluster(target, { flags, names }) {
  const wanted = names.filter((name) => scenarios.includes(name));
  if (wanted.length === 0) return;
  const server = serverOf(target);
  const places = await newPlaces(
    Array.from({ length: Number(options.members) }, (_, i) => `m${i + 1}`),
    tls,
  );
  const limitBytes = Number(options["limit-mib"]) * 2 ** 20;
  const cgroups = target === "limited" ? places.map(({ name }) => new MemoryCgroup(limitBytes, name)) : [];
  const members = places.map((place, i) =>
    newMember({ command: [...(cgroups[i]?.enter ?? []), server] }, flags, undefined, place),
  );
  try {
    await Promise.all(members.map((member) => member.start()));
    for (const name of wanted) await runScenario(target, name, members);
  } finally {
    await Promise.all(members.map((member) => member.destroy()));
    await Promise.all(cgroups.map((cgroup) => cgroup.remove()));
  }
}

async function runScenario(target, name, members) {
  const endpoints = members.map(({ endpoint }) => endpoint).join();
  const flags = [
    `-endpoints=${endpoints}`,
    `-certificates=${directory}`,
    `-seed=${options.seed}`,
    `-short=${options.short}`,
  ];
  const beganMs = performance.now();
  const report = (text) =>
    console.log(`${target} ${name} (${((performance.now() - beganMs) / 1000).toFixed(1)} s): ${text.trim()}`);
  const logged = members.map(({ runs }) => runs[0].stderr.length);
  const run = promisify(execFile)(program, [...flags, name], { signal: interruption.signal });
  const exits = members.map(({ runs }) =>
    runs[0].ended.then(() => Promise.reject(new Error("a member has exited"))),
  );
  try {
    report(`ok ${(await Promise.race([run, ...exits])).stdout}`);
  } catch (error) {
    run.child.kill();
    interruption.signal.throwIfAborted();
    failed[target].push(name);
    report(`FAILED: ${error.stderr || error.message}`);
    for (const [i, { runs }] of members.entries())
      for (const line of runs[0].stderr.slice(logged[i]).split("\n").slice(-6, -1))
        console.log(`  m${i + 1}: ${line.slice(0, 400)}`);
  }
}
