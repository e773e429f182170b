#!/usr/bin/env node
// Prints a WAL with one record per line: offset, frame size, checksum, type and content. It changes nothing.
//
//   node tools/dump-wal.mjs [--values] <WAL directory or data directory>
//
// Without --values, only the length of an entry's data is shown, because it contains keys, values and
// password hashes. If the WAL is corrupt, the reason goes to stderr and the exit code is 1.

import { existsSync } from "node:fs";
import { printable } from "../dist/base/index.js";
import { decodeEntry, decodeHardState } from "../dist/proto/index.js";
import { decodeWalSnapshot, NodeDisk, RecordType, walkWal } from "../dist/storage/index.js";
import { print } from "./print.mjs";

const RECORD_TYPE_NAMES = ["", "metadata", "entry", "state", "crc", "snapshot"];
const ENTRY_TYPES = ["normal", "conf-change", "conf-change-v2"];

const args = process.argv.slice(2);
const showValues = args.includes("--values");
const [path] = args.filter((arg) => !arg.startsWith("--"));
if (path === undefined) {
  console.error("usage: dump-wal [--values] <directory>");
  process.exit(2);
}
const directory = existsSync(`${path}/member/wal`) ? `${path}/member/wal` : path;

let currentFile = "";
try {
  const end = await walkWal(new NodeDisk(), directory, printRecord);
  if (end === undefined) throw new Error(`no segments in ${directory}`);
  print(`${end.torn ? "torn record" : "end"} at ${end.offset} of ${end.file}`);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}

function printRecord(record) {
  if (record.file !== currentFile) {
    currentFile = record.file;
    print(currentFile);
  }
  const name = RECORD_TYPE_NAMES[record.type] || `type ${record.type}`;
  const place = `${String(record.offset).padStart(10)} ${String(record.frameBytes).padStart(8)}`;
  print(
    `${place} ${record.crc.toString(16).padStart(8, "0")} ${name.padEnd(8)} ${content(record)}`.trimEnd(),
  );
}

function content({ type, data }) {
  switch (type) {
    case RecordType.Entry: {
      const entry = decodeEntry(data);
      const value = showValues ? ` ${printable(entry.data)}` : "";
      return `index=${entry.index} term=${entry.term} ${ENTRY_TYPES[entry.type]} bytes=${entry.data.length}${value}`;
    }
    case RecordType.State: {
      const state = decodeHardState(data);
      return `term=${state.term} vote=${state.vote.toString(16)} commit=${state.commit}`;
    }
    case RecordType.Snapshot: {
      const snapshot = decodeWalSnapshot(data, 0, data.length);
      const voters = snapshot.confState?.voters.map((id) => id.toString(16)).join(",") ?? "-";
      return `index=${snapshot.index} term=${snapshot.term} voters=${voters}`;
    }
    default:
      return showValues ? printable(data) : data.length > 0 ? `bytes=${data.length}` : "";
  }
}
