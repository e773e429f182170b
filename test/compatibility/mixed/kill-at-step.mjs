// Loaded into a member by `node --import` (install-crash.test.ts). From the moment at which a database
// snapshot begins to arrive, the member's main thread counts its changes of files; writes that follow one
// another are one. Before the change numbered KILL_AT_STEP the process is killed. Each step is written to the
// file KILL_STEPS.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { isMainThread } from "node:worker_threads";

const IMAGE = "/db.tmp.";
const CHANGES = [
  "open",
  "write",
  "fsync",
  "fdatasync",
  "ftruncate",
  "rename",
  "link",
  "copyFile",
  "unlink",
  "rm",
];
const { KILL_AT_STEP, KILL_STEPS } = process.env;
const appendSync = fs.appendFileSync;

let steps = 0;
let isWriting = false;

function onChange(name, [file, flags]) {
  if (steps === 0 && !String(file).includes(IMAGE)) return;
  // Opening a file to read changes nothing.
  if (name.startsWith("open") && (flags === undefined || flags === "r")) return;
  const isWrite = name.startsWith("write") || name.startsWith("fdatasync");
  if (isWrite && isWriting) return;
  isWriting = isWrite;
  appendSync(KILL_STEPS, `${name} ${file}\n`);
  if (++steps === Number(KILL_AT_STEP)) process.kill(process.pid, "SIGKILL");
}

function watch(module, name) {
  const original = module[name];
  if (original === undefined) return;
  module[name] = function (...args) {
    onChange(name, args);
    return original.apply(this, args);
  };
}

if (isMainThread && KILL_AT_STEP !== undefined) {
  for (const name of CHANGES) {
    watch(fs, name);
    watch(fs, `${name}Sync`);
    watch(fs.promises, name);
  }
  syncBuiltinESMExports();
}
