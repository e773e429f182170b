#!/usr/bin/env node
// Lists the server flags, feature gates, RPCs, message fields and enum values that a release of etcd has and
// etcd-ts lacks, and fails if there are any. It reads that release's source, which Go downloads, so nothing
// is compiled. compare-surface.mjs compares running programs, including etcdctl and the metrics.
//
// usage: node tools/missing-surface.mjs VERSION      such as 3.7.5. Run `npm run build` first.

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { FEATURE_GATES } from "#config";
import { declarationsOf } from "./proto-declarations.mjs";

const ROOT = resolve(import.meta.dirname, "..");
/** This package only annotates etcd's schemas with versions. None of it is sent or stored. */
const ANNOTATIONS = /^\w+ versionpb\./;

function fail(message) {
  console.error(`missing-surface: ${message}`);
  process.exit(2);
}

const read = (...path) => readFileSync(join(...path), "utf8");
const captures = (text, pattern) => [...text.matchAll(pattern)].map(([, capture]) => capture);

/** Returns the directory with the source of a Go module. */
function download(module) {
  const options = { cwd: tmpdir(), encoding: "utf8" };
  const { error, stdout, stderr } = spawnSync("go", ["mod", "download", "-json", module], options);
  if (error !== undefined) fail("Go is not installed");
  const { Dir, Error: reason = stderr } = JSON.parse(stdout || "{}");
  return Dir ?? fail(`cannot download ${module}: ${reason}`);
}

/** etcd's help is no source for this: it omits some flags, and lists some that were removed. */
function flagsIn(server) {
  const source = read(server, "embed/config.go") + read(server, "etcdmain/config.go");
  // The name is the first string that is an argument of the call itself.
  return captures(source, /\bfs\.\w*Var\((?:[^"]|"[^"\n]*"(?=[,)]))*?,\s*"([a-z][a-z0-9-]*)",/g);
}

function gatesIn(server) {
  // Feature gates came with etcd 3.6.
  if (!readdirSync(server).includes("features")) return undefined;
  const source = readdirSync(join(server, "features")).map((name) => read(server, "features", name));
  return captures(source.join("\n"), /^\s*\w+ featuregate\.Feature = "(\w+)"/gm);
}

function protocolIn(...directories) {
  return directories.flatMap((directory) =>
    readdirSync(directory, { recursive: true })
      .filter((name) => name.endsWith(".proto"))
      .flatMap((name) => declarationsOf(read(directory, name))),
  );
}

function ourEtcd(...args) {
  const { stdout, stderr } = spawnSync(process.execPath, [join(ROOT, "bin/etcd"), ...args], {
    encoding: "utf8",
  });
  return stdout + stderr;
}

const version = process.argv[2]?.replace(/^v/, "");
if (!/^3\.\d+\.\d+/.test(version)) fail("name a release of etcd 3.5 or later, such as 3.7.5");
const [server, api] = ["server", "api"].map((name) => download(`go.etcd.io/etcd/${name}/v3@v${version}`));
const [, raftModule, raftVersion] = /^\s+(\S+\/raft\/v3) (v\S+)/m.exec(read(server, "go.mod"));
const raft = download(`${raftModule}@${raftVersion}`);

const ourFlags = captures(ourEtcd("--help"), /^ {2}--([\w-]+)/gm);
const ourProtocol = protocolIn(join(ROOT, "src/proto/schema"));
const kinds = [
  {
    plural: "flags",
    theirs: flagsIn(server).map((flag) => `flag --${flag}`),
    // Our help omits the flags of earlier releases that are still accepted.
    has: (line) =>
      ourFlags.includes(line.slice("flag --".length)) ||
      !/not defined/.test(ourEtcd(`${line.slice("flag ".length)}=`, "--version")),
  },
  {
    plural: "feature gates",
    theirs: gatesIn(server)?.map((gate) => `gate ${gate}`),
    has: (line) => line.slice("gate ".length) in FEATURE_GATES,
  },
  {
    plural: "RPCs, fields and enum values",
    theirs: protocolIn(api, server, raft).filter((line) => !ANNOTATIONS.test(line)),
    has: (line) => ourProtocol.includes(line),
  },
];
for (const { plural, theirs, has } of kinds.filter(({ theirs }) => theirs !== undefined)) {
  const all = [...new Set(theirs)].sort();
  if (all.length === 0) fail(`found no ${plural} in the source of etcd ${version}; its layout has changed`);
  const missing = all.filter((line) => !has(line));
  console.log(`${missing.length} of ${all.length} ${plural} of etcd ${version} are missing`);
  for (const line of missing) console.log(`  ${line}`);
  if (missing.length > 0) process.exitCode = 1;
}
