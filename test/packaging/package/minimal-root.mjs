#!/usr/bin/env node
// Runs the Linux archive of release/ in a root directory that has nothing but what docs/installing.md says it
// requires. It needs root.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { findLibrary } from "../../../scripts/release/libraries.mjs";

const ROOT = resolve(import.meta.dirname, "../../..");
const LIBRARIES = {
  glibc: ["libc.so.6", "libm.so.6", "libdl.so.2", "libpthread.so.0", "librt.so.1"],
  "libstdc++": ["libstdc++.so.6"],
  libgcc: ["libgcc_s.so.1"],
};

const guide = readFileSync(join(ROOT, "docs/installing.md"), "utf8");
const [, required] = /linux-ARCH\.tar\.gz` \|.* Requires (.*) \|$/m.exec(guide);
const archive = readdirSync(join(ROOT, "release")).find((name) =>
  name.endsWith(`linux-${process.arch}.tar.gz`),
);
const root = mkdtempSync(join(tmpdir(), "etcd-minimal-root-"));
const run = (program, ...args) => execFileSync(program, args, { encoding: "utf8" });

function add(source, path) {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  copyFileSync(source, join(root, path));
}

/** The mount of /proc exists only in the namespace of this command. */
function inRoot(...args) {
  const proc = required.includes("/proc") ? ["--mount-proc"] : [];
  return run("unshare", "--mount", "--pid", "--fork", `--root=${root}`, ...proc, ...args);
}

try {
  run("tar", "-xzf", join(ROOT, "release", archive), "-C", root, "--strip-components=1");
  mkdirSync(join(root, "proc"));
  const loader = run("patchelf", "--print-interpreter", process.execPath).trim();
  add(loader, loader);
  for (const [word, names] of Object.entries(LIBRARIES))
    if (required.includes(word))
      for (const name of names) add(findLibrary(name, process.arch), `/usr/lib/${name}`);
  assert.match(inRoot("/etcd", "--version"), /^etcd Version: /);
  for (const tool of ["etcdctl", "etcdutl"]) assert.match(inRoot(`/${tool}`, "version"), /API version: /);
  console.log(`ok     the archive runs with nothing but ${required}`);
} finally {
  rmSync(root, { recursive: true });
}
