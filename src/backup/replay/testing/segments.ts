// Test helper: an archive in memory, written from a short script. Its segments are real, but its full backups
// are only names. The first one has index 1 and revision 1, and is dated at the Unix epoch.

import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { onTestFinished } from "vitest";
import { EMPTY_BYTES, utf8, WireWriter } from "#base";
import {
  ConfChange,
  ConfChangeType,
  Entry,
  EntryType,
  encodeConfChange,
  type LogOperation,
  Operation,
  wrapRequest,
} from "#proto";
import type { Mark } from "#server";
import { BboltBackend, MemoryDisk } from "#storage";
import { MemoryStore } from "../../../sim/recovery/memory-store.js";
import type { History } from "../../archive/index.js";
import { basePath, segmentPath } from "../../archive/names.js";
import { encodeSegment, entryChecksum } from "../../archive/segment.js";
import { backupName } from "../../backup-files.js";
import { type Inventory, loadInventory } from "../inventory.js";
import { Scratch } from "../scratch.js";
import { SegmentReader } from "../segment-reader.js";
import { Spool } from "../spool.js";
import { A } from "./names.js";

export function entryOf<Desc extends DescMessage>(
  operation: LogOperation<Desc>,
  request: MessageInitShape<Desc>,
  index = 1,
  caller: Uint8Array = EMPTY_BYTES,
): Entry {
  const body = operation.encode(request);
  const data = wrapRequest(1, index, caller, operation.field, body, 0, body.length);
  return new Entry(1, index, EntryType.Normal, data);
}

/** Returns the empty entry of a new leader. */
export function election(index = 1): Entry {
  return new Entry(1, index, EntryType.Normal, EMPTY_BYTES);
}

/** Returns the entry that adds the member 7. */
export function addition(index = 1): Entry {
  const out = new WireWriter();
  const member = utf8(JSON.stringify({ id: 7, peerURLs: ["http://127.0.0.1:2380"] }));
  encodeConfChange(out, new ConfChange(1n, ConfChangeType.AddNode, 7n, member));
  return new Entry(1, index, EntryType.ConfChange, out.view());
}

const ENTRIES: Readonly<Record<string, ((index: number) => Entry) | undefined>> = {
  put: (index) => entryOf(Operation.Put, { key: utf8("k") }, index),
  compact: (index) => entryOf(Operation.Compaction, { revision: 2n }, index),
  checkpoint: (index) => entryOf(Operation.LeaseCheckpoint, {}, index),
  start: (index) => entryOf(Operation.ClusterMemberAttrSet, { memberID: 1n, memberAttributes: {} }, index),
  elect: election,
  add: addition,
};

const OTHER_WORDS = ["late", "backup", "dated", "overlapping", "unmarked", "corrupt", "lost", "unavailable"];

export interface Archive {
  readonly store: MemoryStore;
  readonly inventory: Inventory;
  readonly history: History;
  /** It keeps no segment in its spool. */
  readonly reader: SegmentReader;
}

/**
 * @param segments each lists its entries, of which ENTRY@SECONDS has a mark. The other words are:
 *   - "late": the last mark is late.
 *   - "backup" or "backup@SECONDS": a base is saved, by default at the time of the last mark.
 *   - "dated@SECONDS": the name of the segment has this time, and not that of the last mark.
 *   - "overlapping": the segment repeats the two entries before its own.
 *   - "unmarked", "corrupt", "lost": the segment lacks its marks, its content, or its file.
 *   - "unavailable": the location fails when the segment is read.
 */
export async function archiveOf(...segments: string[]): Promise<Archive> {
  const store = new MemoryStore();
  const directory = `archive-c/${A}`;
  const entries = [election()];
  const allMarks: Mark[] = [];
  const unavailable = new Set<string>();
  let [revision, nowMs] = [1, 0];
  const backUp = (timeMs: number): void => {
    const name = backupName("c", timeMs);
    store.files.set(name, EMPTY_BYTES);
    store.files.set(basePath(directory, { index: entries.length, revision, timeMs, name }), EMPTY_BYTES);
  };
  backUp(0);
  for (const [sequence, script] of segments.entries()) {
    const words = script.split(" ").filter(Boolean);
    const first = entries.length + (words.includes("overlapping") ? -1 : 1);
    let datedMs: number | undefined;
    for (const [word, seconds] of words.map((text) => text.split("@"))) {
      if (!(word in ENTRIES || OTHER_WORDS.includes(word)))
        throw new Error(`unknown word "${word}" in "${script}"`);
      const timeMs = seconds === undefined ? undefined : Math.round(1000 * Number(seconds));
      if (word === "late") Object.assign(allMarks.at(-1)!, { isLate: true });
      if (word === "backup") backUp(timeMs ?? nowMs);
      if (word === "dated") datedMs = timeMs;
      if (word === "put") revision++;
      const entry = ENTRIES[word]?.(entries.length + 1);
      if (entry === undefined) continue;
      entries.push(entry);
      if (timeMs !== undefined) allMarks.push({ index: entry.index, revision, timeMs });
      nowMs = timeMs ?? nowMs;
    }
    const [previous, checksum] = [entries[first - 2], entries.at(-1)!].map(entryChecksum);
    const facts = { sequence, first, last: entries.length, revision, timeMs: datedMs ?? nowMs };
    const path = segmentPath(directory, { ...facts, checksum, writer: "1" });
    const marks = words.includes("unmarked") ? [] : allMarks.filter(({ index }) => index >= first);
    const content = encodeSegment({ path, previous, entries: entries.slice(first - 1), marks });
    if (!words.includes("lost")) store.files.set(path, words.includes("corrupt") ? utf8("corrupt") : content);
    if (words.includes("unavailable")) unavailable.add(path);
  }
  store.faultOf = (_, name) => (unavailable.has(name) ? "fail" : undefined);
  const inventory = await loadInventory(store);
  const reader = new SegmentReader(store, [], new Spool(new Scratch()), () => false);
  return { store, inventory, history: inventory.histories[0], reader };
}

/** Returns an empty database in memory, which is closed after the test. */
export async function newBackend(): Promise<BboltBackend> {
  const disk = new MemoryDisk();
  await disk.makeDirectory("/snap");
  const backend = await BboltBackend.open({ disk, path: "/snap/db", inProcess: true });
  onTestFinished(() => backend.close());
  return backend;
}
