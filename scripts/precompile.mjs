#!/usr/bin/env node
// Writes V8's code cache for every file of dist/bundle, for the Node that runs this script, so that the
// programs start fast. bin/launch.js reads it.
//
// The cache is part of the release packages, so it must have the same bytes in every build. That rules out
// recording what a real run compiles. Instead, every function is compiled and none is run. The npm package
// omits it, because it fits only one version of Node; there, each program saves a cache after its first run.

import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import launch from "../bin/launch.js";

/** The cache contains hashes of strings, which V8 seeds at random unless it gets this flag. */
const FIXED_SEED = "--random-seed=1";
const bundle = resolve(import.meta.dirname, "../dist/bundle");
const directory = join(bundle, "compiled", `${process.version}-${process.arch}`);

function precompile(file, suffix = "") {
  const source = readFileSync(join(bundle, file), "latin1");
  // V8 rejects a cache that was saved under other flags than those of the program.
  setFlagsFromString("--no-lazy");
  // The cache keeps this name, which must therefore not depend on the directory of the build.
  const script = new Script(source, { filename: `file:///etcd-ts/dist/bundle/${file}` });
  setFlagsFromString("--lazy");
  writeFileSync(join(directory, launch.cacheNameOf(source) + suffix), script.createCachedData());
}

if (process.execArgv.includes(FIXED_SEED)) {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const files = readdirSync(bundle).filter((file) => file.endsWith(".js"));
  const isMember = (file) => /^etcd[-.]/.test(file);
  for (const file of files.sort()) if (!isMember(file)) precompile(file);
  launch.setMemberFlags();
  for (const file of files) {
    if (isMember(file)) precompile(file);
    else if (!/^etcd[cu]tl[-.]/.test(file)) precompile(file, launch.MEMBER_THREAD_SUFFIX);
  }
} else {
  const env = { ...process.env, NODE_OPTIONS: "" };
  execFileSync(process.execPath, [FIXED_SEED, import.meta.filename], { env, stdio: "inherit" });
}
