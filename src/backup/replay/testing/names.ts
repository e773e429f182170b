// Test helper: the names of the files at a backup location, for code that reads no content. Unless a test says
// otherwise, the cluster ID is c, and each index in an archive is also a revision and a minute.

import { formatTime } from "#base";
import { MemoryStore } from "../../../sim/recovery/memory-store.js";
import { basePath, segmentPath } from "../../archive/names.js";
import { historyLabelPath } from "../../labels.js";
import { idOf, labelOf, MINUTE, nameAt } from "../../testkit.js";
import { type Inventory, loadInventory } from "../inventory.js";

/** Three directories of an archive, and the history IDs after which they are named. */
export const [A, B, C] = ["000001-new-aaaaaaaa", "000002-new-bbbbbbbb", "000003-new-cccccccc"];
export const [ID_A, ID_B, ID_C] = ["a", "b", "c"].map(idOf);

export const timeAt = (minute: number): string => formatTime(minute * MINUTE);
export const pointAt = (minute: number): string => `revision ${minute} at ${timeAt(minute)}`;

type Position = [index: number, revision: number, minute: number];

/**
 * Returns the full backups, then the files that refer to them, and then the segments.
 * @param segments each is FIRST-LAST, or FIRST-LAST-REVISION-MINUTE
 */
export function archive(id: string, bases: (number | Position)[], segments = "", clusterId = "c"): string[] {
  const directory = `archive-${clusterId}/${id}`;
  const refs = bases.map((base) => {
    const [index, revision, minute] = typeof base === "number" ? [base, base, base] : base;
    return { index, revision, timeMs: minute * MINUTE, name: nameAt(minute, clusterId) };
  });
  const paths = (segments.match(/\S+/g) ?? []).map((text, sequence) => {
    const [first, last, revision = last, minute = last] = text.split("-").map(Number);
    const facts = { sequence, first, last, revision, timeMs: minute * MINUTE };
    return segmentPath(directory, { ...facts, checksum: "0".repeat(16), writer: "1" });
  });
  return [...refs.map(({ name }) => name), ...refs.map((ref) => basePath(directory, ref)), ...paths];
}

/** Returns the label that says how a history began. */
export function origin(id: string, cause: string, ancestors: string[] = [], clusterId = "c"): string {
  return historyLabelPath(clusterId, { id, cause, ancestors, createdMs: 0 });
}

/** Returns a full backup and its label. */
export function labeled(backup: string, id: string | undefined, index?: number): string[] {
  return [backup, labelOf(backup, id, index)];
}

const CONTENT = new Uint8Array(20_000);

export function inventoryWith(...names: string[]): Promise<Inventory> {
  return loadInventory(new MemoryStore(new Map(names.map((name) => [name, CONTENT]))));
}
