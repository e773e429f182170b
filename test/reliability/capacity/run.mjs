// Makes the Go etcd the oracle for capacity. sizes.json has, for each load of loads.mjs and each memory limit,
// the largest size that one Go member serves. etcd-ts must pass two trials with it:
//
//   served     At that size, no call fails, and all responses are complete and correct.
//   overload   At four times that size, the member may reject the load. It is not killed, returns nothing
//              wrong, and restarts under the same limit with the same data. Keys are never rejected, so
//              their overload ends when their alert is critical. Its advice must then work (keys.go).
//
// A light client (light.go) runs beside each trial, and must see no failure. The suite needs Go, root for the
// memory cgroups, and a $TMPDIR on a disk, because the files of a tmpfs count as memory.
//
//   npm run suite capacity -- [--short] [--loads readTxn,leases] [--limits 256,512] [--trials served,overload]
//                             [--target etcd-ts|etcd] [--etcd FILE] [--size N] [--logs DIRECTORY]
//   npm run suite capacity -- --measure [--loads ...] [--limits ...] [--size N]
//
// --measure bisects the Go etcd, and rewrites sizes.json. --size replaces the size from that file, which
// --measure uses as its first guess. --etcd names another build of etcd-ts.

import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { buildGoProgram } from "../../../tools/bench/go-program.mjs";
import { largestServed } from "./bisect.mjs";
import { LOADS } from "./loads.mjs";
import { runTrial } from "./trial.mjs";

const ROOT = join(import.meta.dirname, "../../..");
const SIZES_FILE = join(import.meta.dirname, "sizes.json");
const OVERLOAD_FACTOR = 4;
const GUESS_WITHOUT_SIZE = 1000;
const TMPFS_MAGIC = 0x01021994;

const { values: options } = parseArgs({
  options: {
    loads: { type: "string" },
    limits: { type: "string", default: "256,512" },
    trials: { type: "string" },
    target: { type: "string", default: "etcd-ts" },
    etcd: { type: "string", default: join(ROOT, "bin/etcd") },
    size: { type: "string" },
    measure: { type: "boolean", default: false },
    logs: { type: "string" },
  },
});
const names = chosen("loads", Object.keys(LOADS));
const kinds = chosen("trials", ["served", "overload"]);
const limits = options.limits.split(",").map((text) => positive("limits", text));
const givenSize = options.size === undefined ? undefined : positive("size", options.size);
const target = options.measure ? "etcd" : options.target;
if (!["etcd-ts", "etcd"].includes(target)) reject("--target takes etcd-ts or etcd");
if (process.getuid() !== 0) reject("this suite creates cgroups, so it must run as root");
if (statfsSync(tmpdir()).type === TMPFS_MAGIC)
  reject(`${tmpdir()} is a tmpfs; set TMPDIR to a directory on a disk`);

/** @type {Record<string, Record<number, number>>} by load and limit */
const sizes = JSON.parse(readFileSync(SIZES_FILE, "utf8"));
const cells = limits.flatMap((limitMib) =>
  names.map((name) => ({ name, limitMib, size: givenSize ?? sizes[name]?.[limitMib] })),
);
for (const { name, limitMib, size } of cells)
  if (size === undefined && !options.measure)
    reject(`${name} has not been measured at ${limitMib} MiB; pass --measure or --size`);

const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => interruption.abort());
const program = buildGoProgram(import.meta.dirname, join(ROOT, ".cache/capacity"));
const server = target === "etcd" ? referenceEtcd() : options.etcd;
if (options.measure) await measure();
else await compare();

async function measure() {
  for (const { name, limitMib, size = GUESS_WITHOUT_SIZE } of cells) {
    const largest = await largestServed(size, async (tried) => {
      const { faults, load, hasDied } = await attempt(name, limitMib, tried, "served");
      return { isServed: faults.length === 0, reached: hasDied ? load.Reached : 0 };
    });
    console.log(`The Go etcd serves ${name} at ${limitMib} MiB up to ${largest}.`);
    sizes[name] = { ...sizes[name], [limitMib]: largest };
    writeFileSync(SIZES_FILE, `${JSON.stringify(sizes, null, 2)}\n`);
  }
  printTable((name, limitMib) => [format(sizes[name][limitMib])], ["etcd"]);
}

async function compare() {
  /** @type {Map<string, string[]>} */
  const results = new Map();
  let failures = 0;
  for (const { name, limitMib, size } of cells) {
    const texts = [format(size)];
    for (const kind of kinds) {
      const tried = kind === "overload" ? size * OVERLOAD_FACTOR : size;
      const { faults, load, peakBytes } = await attempt(name, limitMib, tried, kind);
      if (faults.length > 0) failures++;
      const verdict = `${load.Errors > 0 ? "errors" : "served"}${load.Note === "" ? "" : " (reduced)"}`;
      texts.push(faults.length > 0 ? "FAILED" : kind === "served" ? mib(peakBytes) : verdict);
    }
    results.set(`${name} ${limitMib}`, texts);
  }
  const headings = { served: `peak of ${target}`, overload: `${OVERLOAD_FACTOR} times the size` };
  printTable(
    (name, limitMib) => results.get(`${name} ${limitMib}`),
    ["size", ...kinds.map((kind) => headings[kind])],
  );
  console.log(failures === 0 ? "Passed." : `FAILED: ${failures} of ${cells.length * kinds.length} trials.`);
  if (failures > 0) process.exitCode = 1;
}

/**
 * Runs one trial, and prints its line.
 * @param {string} name @param {number} limitMib @param {number} size @param {string} kind
 * @returns {Promise<import("./trial.mjs").Outcome>}
 */
async function attempt(name, limitMib, size, kind) {
  const beganMs = performance.now();
  const isOverload = kind === "overload";
  const outcome = await runTrial({
    server,
    program,
    name,
    limitMib,
    size,
    isOverload,
    signal: interruption.signal,
  });
  const { faults, load, peakBytes, log } = outcome;
  const parts = [
    faults.length === 0 ? "ok" : `FAILED: ${faults.join("; ")}`,
    load.Reached > 0 && load.Reached < size && `${load.Reached} accepted`,
    load.Errors > 0 && `${load.Errors} errors, the first in ${load.FirstError}`,
    load.Note,
  ];
  const cost = `peak ${mib(peakBytes)}, ${((performance.now() - beganMs) / 1000).toFixed(1)} s`;
  const result = parts.filter(Boolean).join("; ").replaceAll("\n", " ");
  console.log(`${target} ${name} ${size} at ${limitMib} MiB, ${kind} (${cost}): ${result}`);
  if (options.logs !== undefined) {
    mkdirSync(options.logs, { recursive: true });
    writeFileSync(join(options.logs, `${target}-${name}-${limitMib}-${size}.log`), log);
  }
  return outcome;
}

/** @param {(name: string, limitMib: number) => string[]} textsOf @param {string[]} headings those of one limit */
function printTable(textsOf, headings) {
  const [first, ...rest] = headings;
  const head = limits.flatMap((limitMib) => [`${first} at ${limitMib} MiB`, ...rest]);
  console.log(`\n| load | ${head.join(" | ")} |\n|---|${"--:|".repeat(head.length)}`);
  for (const name of names)
    console.log(
      `| ${LOADS[name].title} | ${limits.flatMap((limitMib) => textsOf(name, limitMib)).join(" | ")} |`,
    );
  console.log();
}

/** @param {number} count @returns {string} */
function format(count) {
  return count.toLocaleString("en-US");
}

/** @param {number} bytes @returns {string} */
function mib(bytes) {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}

/** @returns {string} */
function referenceEtcd() {
  const script = join(ROOT, "scripts/reference-etcd-3.7");
  return join(execFileSync(script, { encoding: "utf8", stdio: "pipe" }).trim(), "etcd");
}

/** @param {"loads" | "trials"} option @param {string[]} all @returns {string[]} */
function chosen(option, all) {
  const given = options[option]?.split(",") ?? all;
  if (!given.every((name) => all.includes(name))) reject(`--${option} takes ${all.join(", ")}`);
  return given;
}

/** @param {string} option @param {string} text @returns {number} */
function positive(option, text) {
  if (!/^[1-9]\d*$/.test(text)) reject(`--${option} takes whole numbers above 0, not "${text}"`);
  return Number(text);
}

/** @param {string} message @returns {never} */
function reject(message) {
  console.error(`capacity: ${message}`);
  process.exit(2);
}
