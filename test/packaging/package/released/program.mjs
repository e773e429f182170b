// A program as users of a release wrote it: it uses every function and class that the release exports, in that release's forms.
// What it prints was recorded with the release itself (results.json), and must be the same today.
//
//   node program.mjs RELEASE [FOLDER]     FOLDER: a checkout of etcd-ts that is built; without it the installed package

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { newerCalls } from "./newer-calls.mjs";
import { pureCalls } from "./pure-calls.mjs";
import { raftCalls } from "./raft-calls.mjs";
import { serverCalls } from "./server-calls.mjs";

const [release, folder] = process.argv.slice(2);
const ENTRIES = ["client", "embed", "raft", "proto", ...(release === "fafbd25b" ? ["compat/etcd3"] : [])];
const used = new Set();

function fileOf(entry) {
  const { exports } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return pathToFileURL(join(folder, exports[`./${entry}`].default));
}

/** The exports of an entry, and a note of each that is used. */
async function load(entry) {
  const from = folder === undefined ? `etcd-ts/${entry}` : fileOf(entry);
  const exports = await import(from);
  const get = (target, name) => {
    used.add(`${entry} ${String(name)}`);
    return target[name];
  };
  return new Proxy({ ...exports }, { get });
}

/** Bytes as text, big integers with an n, instances as their public fields. */
function plain(value) {
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return "function";
  if (value instanceof Uint8Array) return `bytes ${Buffer.from(value).toString("latin1")}`;
  if (value instanceof Error) return `${value.name}: ${value.message}`;
  if (value instanceof Map) return plain(Object.fromEntries(value));
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value ?? null;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, plain(inner)]));
}

const loaded = await Promise.all(ENTRIES.map(async (entry) => [entry, await load(entry)]));
const entries = Object.fromEntries(loaded);
const results = {};
for (const [entry, exports] of loaded) {
  for (const [name, value] of Object.entries(exports)) {
    const isNamespace = Object.prototype.toString.call(value) === "[object Module]";
    if (isNamespace) results[`${entry} ${name}`] = Object.keys(value).join(" ");
    // These are whole descriptions of etcd's services.
    else if (name === "Services") results[`${entry} ${name}`] = Object.keys(value);
    else if (typeof value !== "function") results[`${entry} ${name}`] = plain(value);
  }
}
used.clear();
for (const calls of [pureCalls, raftCalls, serverCalls, newerCalls]) {
  for await (const [title, value] of calls(entries, release)) results[title] = plain(value);
}
const unused = loaded.flatMap(([entry, exports]) =>
  Object.keys(exports)
    .filter((name) => typeof Reflect.getOwnPropertyDescriptor(exports, name).value === "function")
    .map((name) => `${entry} ${name}`)
    .filter((name) => !used.has(name)),
);
console.log(JSON.stringify({ results, unused }, null, 1));
