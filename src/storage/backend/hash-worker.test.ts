// Tests the work that views hand to the thread that reads whole databases. That thread's code runs in this one.

import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { type DiskFile, sumLongInputBy } from "#base";
import { Changes } from "../bbolt/changes.js";
import { bucketOf, Database, imageOf, leafOf, openImage } from "../bbolt/testkit.js";
import { MemoryDisk, NodeDisk } from "../disk/index.js";
import { readFile, replaceBuiltin } from "../testkit.js";
import { revisionKey } from "./exchange.js";
import { importWorker, useFakeThreads } from "./testkit.js";
import { TreeView } from "./tree-view.js";
import { readInThread } from "./worker-host.js";

const askWorker = await importWorker(() => import("./hash-worker.js"));
// The import has enabled the native CRC-32C in this thread.
afterAll(() => sumLongInputBy(undefined));

function useWorker() {
  replaceBuiltin("node:os", { setPriority: () => {} });
  const ask = vi.fn(askWorker);
  return { ask, threads: useFakeThreads(ask) };
}

function fileWith(image: Uint8Array): string {
  const directory = mkdtempSync(join(tmpdir(), "hash-worker-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "db"), image);
  return join(directory, "db");
}

test("a thread hashes a view of a real file, and this one a view of a file in memory", async () => {
  const { threads } = useWorker();
  const memory = new MemoryDisk();
  const { reader } = await openImage(memory, imageOf(leafOf(bucketOf("1", leafOf(["234", "56789"])))));
  const real = await new NodeDisk().open(fileWith(await readFile(memory, "/db")), "r");
  onTestFinished(() => real.close());
  const hashOf = async (file: DiskFile) => [
    await new TreeView(file, reader.pin(), async () => {}).hash(),
    threads.length,
  ];
  // The check value of CRC-32C, which is its result for "123456789".
  expect(await hashOf(await memory.open("/db", "r"))).toEqual([0xe3069283, 0]);
  expect(await hashOf(real)).toEqual([0xe3069283, 1]);
});

test.each([undefined, true])("a thread saves the heads of a view (received: %s)", async (isReceived) => {
  const { ask } = useWorker();
  const memory = new MemoryDisk();
  const database = await Database.open(memory, "/db");
  const changes = new Changes();
  for (const main of [1, 2])
    changes.put("key", revisionKey(main), Buffer.concat([Buffer.of(0x2a, 0x80, 0x1e)], 3843));
  await database.commit(changes);
  const [disk, path] = [new NodeDisk(), fileWith(await readFile(memory, "/db"))];
  const real = await disk.open(path, "r");
  onTestFinished(() => real.close());
  const viewOf = (file: DiskFile) =>
    new TreeView(file, database.reader.pin(true), async () => {}, isReceived);
  await viewOf(await memory.open("/db", "r")).saveHeads(memory, "/heads");
  await viewOf(real).saveHeads(disk, `${path}.heads`);
  expect(await readFile(disk, `${path}.heads`)).toEqual(await readFile(memory, "/heads"));
  expect(ask.mock.calls).toMatchObject([["heads", { readsAll: isReceived === true }]]);
  // The head of the block, and for each leaf its head, its page header, one element and its key.
  expect(statSync(`${path}.heads`).size).toBe(12 + 2 * (12 + 16 + 16 + 17));
});

test("a thread rejects a corrupt snapshot", async () => {
  useWorker();
  const path = fileWith(new Uint8Array(2048));
  await expect(readInThread("check", path, path)).rejects.toThrow("no valid meta page");
});
