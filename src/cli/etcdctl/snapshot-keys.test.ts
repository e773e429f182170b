// Reads snapshots whose current revision has no key, as after a restore with --bump-revision.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { EMPTY_BYTES, utf8 } from "#base";
import { type DatabaseChanges, NodeDisk, revisionKey, rewriteDatabase } from "#storage";
import { keysInSnapshot } from "./snapshot-keys.js";

async function databaseWith(changes: DatabaseChanges): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "snapshot-keys-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "db");
  await rewriteDatabase(new NodeDisk(), [], path, changes);
  return path;
}

test("the record that raises the revision is not a key", async () => {
  const path = await databaseWith({ emptyRevision: 100 });
  expect(await keysInSnapshot(path, EMPTY_BYTES, 0, [])).toEqual([]);
});

test("the current revision can be read after a compaction has removed its record", async () => {
  const path = await databaseWith({
    entries: [{ bucket: "meta", key: utf8("finishedCompactRev"), value: revisionKey(100) }],
  });
  expect(await keysInSnapshot(path, EMPTY_BYTES, 100, [])).toEqual([]);
  await expect(keysInSnapshot(path, EMPTY_BYTES, 101, [])).rejects.toThrow("future revision");
  await expect(keysInSnapshot(path, EMPTY_BYTES, 99, [])).rejects.toThrow("compacted");
});
