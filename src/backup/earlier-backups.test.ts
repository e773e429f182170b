// Tests which files at a backup location forbid a member of cluster "c" to bootstrap.

import { expect, test } from "vitest";
import { MemoryStore } from "../sim/recovery/memory-store.js";
import { hasBackupsOf } from "./earlier-backups.js";
import { historyLabelPath } from "./labels.js";
import { historyOf, idOf, labelAt, labelOf, nameAt } from "./testkit.js";

const OTHER = nameAt(9, "cc");
const OWN_HISTORY = historyLabelPath("c", historyOf("a"));
const otherFrom = (parent: string): string[] => [
  OTHER,
  labelOf(OTHER, idOf("b")),
  historyLabelPath("cc", historyOf("b", "restore", parent)),
];

test.each<[string, string[], boolean]>([
  ["a backup with its cluster ID", [nameAt(1)], true],
  ["a backup in an unknown format", [`${nameAt(1)}.zst`], true],
  ["an archive without its full backups", ["archive-c/000001-new-aaaaaaaa/00000000/segment"], true],
  ["a backup of a cluster that was restored from it", [OWN_HISTORY, ...otherFrom("a")], true],
  ["a backup of an unrelated cluster", [OWN_HISTORY, ...otherFrom("d")], false],
  ["the labels of backups that were deleted", [OWN_HISTORY, labelAt(1, "a")], false],
  ["a file that is no backup", ["etcd-c-notes.txt"], false],
])("%s", async (_, names, forbids) => {
  const store = new MemoryStore(new Map(names.map((name) => [name, new Uint8Array(1)])));
  expect(await hasBackupsOf(store, "c")).toBe(forbids);
});
