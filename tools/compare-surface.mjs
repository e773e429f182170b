#!/usr/bin/env node
// Compares the user-visible surface of a Go etcd with ours: the flags and defaults of `etcd --help`, the help
// of every etcdctl command, the names, types and labels of /metrics, and the responses of the health
// endpoints. It prints each difference that tools/compare-surface.md does not explain, and fails if there is
// one.
//
// usage: node tools/compare-surface.mjs [DIRECTORY WITH THE GO BINARIES] [--all]
//
// --all also prints the explained differences. Both members run on 127.0.0.1 during the comparison. Run `npm
// run build` first.

import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { newMember } from "../test/support/harness.mjs";

const ROOT = resolve(import.meta.dirname, "..");
const FOLDER =
  process.argv.slice(2).find((arg) => !arg.startsWith("-")) ??
  process.env.REFERENCE_ETCD_BIN ??
  join(homedir(), ".cache/reference-etcd/usr/bin");
const PATHS = [
  "/health",
  "/health?serializable=true",
  "/health?exclude=NOSPACE",
  "/livez",
  "/livez?verbose",
  "/readyz",
  "/readyz?verbose",
  "/readyz?exclude=read_index",
  "/version",
  "/debug/vars",
  "/nothing",
];

/** The two sides of the comparison: the Go etcd, and ours. */
const THERE = { name: "etcd", command: (tool) => [join(FOLDER, tool)] };
const HERE = { name: "ours", command: (tool) => [process.execPath, join(ROOT, "bin", tool)] };

const run = promisify(execFile);

async function outputOf(side, tool, ...args) {
  const [program, ...rest] = side.command(tool);
  const { stdout } = await run(program, [...rest, ...args]).catch((error) => error);
  return stdout;
}

/** Differences between two maps of texts, as lines that begin with `kind`. */
function compare(kind, there, here) {
  const names = [...new Set([...there.keys(), ...here.keys()])].sort();
  return names.flatMap((name) => {
    if (!here.has(name)) return [`${kind} ${name}: only in etcd`];
    if (!there.has(name)) return [`${kind} ${name}: only here`];
    const [a, b] = [there.get(name), here.get(name)];
    return a === b ? [] : [`${kind} ${name}: ${a} in etcd, ${b} here`];
  });
}

async function both(read) {
  return Promise.all([read(THERE), read(HERE)]);
}

/** Flags of `etcd --help` with their defaults. */
async function flagsOf(side) {
  const text = await outputOf(side, "etcd", "--help");
  const found = text.matchAll(/^ {2}--([\w.-]+)(?: '(.*)')?$/gm);
  return new Map([...found].map(([, name, fallback = ""]) => [`--${name}`, `'${fallback}'`]));
}

/** Usage lines and flags of every etcdctl command. Descriptions are ours and do not count. */
async function commandsOf(side, path = []) {
  const text = await outputOf(side, "etcdctl", ...path, "--help");
  const name = ["etcdctl", ...path].join(" ");
  const usage = text.match(/Usage:\n((?: {2}.*\n)+)/)?.[1].trim() ?? "";
  const entries = [[name, JSON.stringify(usage.replace(/\s+/g, " "))]];
  for (const [, flag] of text.matchAll(/^ {2,6}(?:-\w, )?(--[\w-]+(?: [a-z0-9]+)?) {2,}/gm)) {
    entries.push([`${name} ${flag}`, ""]);
  }
  const lists = text.split(/^Flags:$/m)[0].split(/^Usage:$/m)[1] ?? "";
  for (const [, child] of lists.matchAll(/^ {2}([a-z][a-z-]*) +[A-Za-z]/gm)) {
    if (child !== "etcdctl") entries.push(...(await commandsOf(side, [...path, child])));
  }
  return new Map(entries);
}

/** Starts a member, hands its URL to `use`, and stops it. */
async function withMember(side, use) {
  const member = newMember({ command: side.command("etcd") });
  try {
    return await use((await member.start()).clientUrl);
  } finally {
    await member.destroy();
  }
}

/** Returns a member's metrics by name, and its HTTP responses by path. */
function answersOf(side) {
  return withMember(side, async (url) => {
    const endpoint = `--endpoints=${url}`;
    await outputOf(THERE, "etcdctl", endpoint, "put", "a", "b");
    await outputOf(THERE, "etcdctl", endpoint, "get", "a");
    await outputOf(THERE, "etcdctl", endpoint, "del", "a");
    const pages = new Map();
    for (const path of PATHS) {
      const response = await fetch(url + path);
      const type = response.headers.get("content-type");
      pages.set(path, `${response.status} ${type} ${JSON.stringify(shapeOf(path, await response.text()))}`);
    }
    const metrics = metricsOf(await (await fetch(`${url}/metrics`)).text());
    return { metrics, pages };
  });
}

/**
 * Normalizes a response by removing what varies between members and calls: numbers, and the order of checks.
 */
function shapeOf(path, text) {
  if (path !== "/debug/vars" || !text.startsWith("{")) {
    return text.replace(/\d+/g, "N").split("\n").sort().join("\n");
  }
  return Object.keys(JSON.parse(text)).sort();
}

/** Type and label names of each metric. */
function metricsOf(text) {
  const metrics = new Map([...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name, type]) => [name, type]));
  const labels = new Map([...metrics.keys()].map((name) => [name, new Set()]));
  for (const [, series, list] of text.matchAll(/^([a-z_]\w*)(?:\{(.*)\})? /gm)) {
    const name = metrics.has(series) ? series : series.replace(/_(bucket|sum|count)$/, "");
    for (const [, label] of (list ?? "").matchAll(/(\w+)="/g)) {
      if (label !== "le" && label !== "quantile") labels.get(name)?.add(label);
    }
  }
  return new Map([...metrics].map(([name, type]) => [name, `${type}{${[...labels.get(name)].sort()}}`]));
}

/**
 * Returns the patterns of the explained differences in tools/compare-surface.md, where * matches any text.
 */
function explanations() {
  const text = readFileSync(join(ROOT, "tools/compare-surface.md"), "utf8");
  const table = text.split("\n| found by tools/compare-surface.mjs |")[1] ?? "";
  return [...table.matchAll(/^\| `(.*?)` \|/gm)].map(([, pattern]) => {
    const parts = pattern.split("*").map((part) => part.replace(/[.+?^${}()|[\]\\]/g, "\\$&"));
    return new RegExp(`^${parts.join(".*")}$`);
  });
}

const responses = await both(answersOf);
const found = [
  ...compare("flag", ...(await both(flagsOf))),
  ...compare("command", ...(await both((side) => commandsOf(side)))),
  ...compare("metric", ...responses.map(({ metrics }) => metrics)),
  ...compare("GET", ...responses.map(({ pages }) => pages)),
];
const known = explanations();
const unexplained = found.filter((line) => !known.some((pattern) => pattern.test(line)));
for (const line of process.argv.includes("--all") ? found : unexplained) console.log(line);
console.log(
  `${found.length} differences, ${unexplained.length} of them not explained in tools/compare-surface.md`,
);
if (unexplained.length > 0) process.exitCode = 1;
