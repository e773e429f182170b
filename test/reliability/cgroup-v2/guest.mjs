// Runs inside the virtual machine of run.mjs. It checks which limit a member detects in each arrangement of cgroups,
// and then runs the floods of the suite `memory`. Emulation is slow, so a flood ends after a number of served calls.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { eventually, newMember } from "../../support/harness.mjs";
import { MemoryCgroup } from "../memory/cgroup.mjs";
import { ETCD, survives } from "../memory/trial.mjs";

const MIB = 1024 * 1024;
const LIMIT_BYTES = 256 * MIB;
/** Like a container runtime, it makes the cgroup of its command the root of all that the command can see. */
const CONTAINER = [
  ...["unshare", "--cgroup", "--mount", "sh", "-c"],
  'umount /sys/fs/cgroup && mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec "$@"',
  "sh",
];
/** Moves its command into a new child without a limit, where the cgroup's own limit is hidden from a container. */
const IN_CHILD = [
  ...["sh", "-c"],
  'child=/sys/fs/cgroup$(cut -d: -f3 /proc/self/cgroup)/child; mkdir $child && echo $$ >$child/cgroup.procs && exec "$@"',
  "sh",
];
const STATED = `--memory-limit-bytes=${LIMIT_BYTES}`;

/**
 * The member runs in a child of a cgroup of 512 MiB.
 * @type {Record<string, { files?: object, command: string[], mib?: number, laterMib?: number, hint?: boolean }>}
 *   `files` are those of the child, `mib` is the limit that the member must find, and `laterMib` is set while it runs
 */
const DETECTIONS = {
  ownLimit: { files: { "memory.max": 384 }, command: [ETCD], mib: 384, laterMib: 320 },
  parentLimit: { command: [ETCD], mib: 512 },
  highLimit: { files: { "memory.max": 384, "memory.high": 320 }, command: [ETCD], mib: 320 },
  containerLimit: { files: { "memory.max": 384 }, command: [...CONTAINER, ETCD], mib: 384 },
  hiddenLimit: { command: [...CONTAINER, ETCD], hint: true },
};

/** The goals of the floods. Those of the large puts and the slow watchers add up to more than the limit. */
const FLOODS = {
  largePuts: { served: 300 },
  largestPuts: { served: 200 },
  jsonPuts: { served: 100 },
  largeLists: { served: 20 },
  slowWatchers: { served: 400 },
  manyConnections: { served: 1000 },
  largeCampaigns: {},
  manyLocks: {},
  keptValues: { served: 8 },
  largeResponses: { served: 16 },
  leakedWatchers: {},
  statedLimit: { flood: "largePuts", served: 300, command: [...IN_CHILD, ...CONTAINER, ETCD, STATED] },
};

const all = Object.keys({ ...DETECTIONS, ...FLOODS });
const names = parseArgs({ options: { only: { type: "string" } } }).values.only?.split(",") ?? all;
if (!names.every((name) => all.includes(name))) throw new Error(`--only takes ${all.join(", ")}`);
if (!/^0::\S*\n$/.test(readFileSync("/proc/self/cgroup", "utf8")))
  throw new Error("this kernel has cgroup v1");

let failures = 0;
for (const name of names) {
  const trial = { name, limitBytes: LIMIT_BYTES, seconds: 30, scale: 0.1, command: [ETCD], ...FLOODS[name] };
  if (!(await (name in FLOODS ? survives(trial) : detects(name)))) failures++;
}
console.log(failures === 0 ? "Passed." : `FAILED: ${failures} of ${names.length}.`);
process.exit(failures === 0 ? 0 : 1);

/** Prints the outcome, and returns whether the member has logged the right limits. @param {string} name */
async function detects(name) {
  const { files = {}, command, mib, laterMib, hint = false } = DETECTIONS[name];
  const parent = new MemoryCgroup(512 * MIB);
  const child = join(parent.path, "child");
  writeFileSync(join(parent.path, "cgroup.subtree_control"), "+memory");
  mkdirSync(child);
  for (const [file, value] of Object.entries(files)) writeFileSync(join(child, file), String(value * MIB));
  const member = newMember({
    command: [...parent.enter.slice(0, -1), child, "env", "GOMEMLIMIT=200MiB", ...command],
  });
  const limits = () =>
    member.runs[0].lines
      .filter((line) => "request-bytes-max" in line)
      .map((line) => line["limit-bytes"] / MIB);
  try {
    await member.start();
    if (laterMib !== undefined) {
      writeFileSync(join(child, "memory.max"), String(laterMib * MIB));
      await eventually("the member has noticed its new limit", () => limits().length > 1);
    }
    const seen = JSON.stringify({ mib: limits(), hint: member.log.includes("--memory-limit-bytes") });
    const expected = JSON.stringify({ mib: [mib, laterMib].filter(Boolean), hint });
    console.log(`${name}: ${seen === expected ? "ok" : `FAILED (expected ${expected})`}; ${seen}`);
    return seen === expected;
  } finally {
    await member.destroy();
    await parent.remove();
  }
}
