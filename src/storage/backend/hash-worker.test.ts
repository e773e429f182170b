// Tests the work that views hand to the thread that reads whole databases. That thread's code runs in this one.

import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { type DiskFile, hexOf, sumLongInputBy, utf8 } from "#base";
import { Changes } from "../bbolt/changes.js";
import { bucketOf, Database, imageOf, leafOf, openImage } from "../bbolt/testkit.js";
import type { TreePin } from "../bbolt/tree-reader.js";
import { MemoryDisk, NodeDisk } from "../disk/index.js";
import { readFile, replaceBuiltin } from "../testkit.js";
import { revisionKey } from "./exchange.js";
import { type Sha256, sha256InPlace, ThreadSha256 } from "./sha256.js";
import { importWorker, useFakeThreads } from "./testkit.js";
import { TreeView } from "./tree-view.js";
import { readInThread } from "./worker-host.js";

/** The hashes of "abc" (FIPS 180-2) and of no bytes. */
const ABC = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
const NOTHING = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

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

async function digestOf(sum: Sha256, ...texts: string[]): Promise<string> {
  for (const text of texts) await sum.update(utf8(text));
  return hexOf(await sum.digest());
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

test("a SHA-256 in this thread covers all of its chunks", async () => {
  expect(await digestOf(sha256InPlace(), "a", "bc")).toBe(ABC);
});

test("hashes in the shared thread do not mix, and the thread ends with the last of them", async () => {
  const { threads } = useWorker();
  const [first, second, empty] = [1, 2, 3].map(() => new ThreadSha256("db"));
  const digests = await Promise.all([
    digestOf(first, "a", "bc"),
    digestOf(second, "ab", "c"),
    digestOf(empty),
  ]);
  expect(digests).toEqual([ABC, ABC, NOTHING]);
  const ended = [first, second, empty].map((sum) => {
    sum.close();
    return threads[0].isTerminated;
  });
  const next = new ThreadSha256("db");
  expect([ended, await digestOf(next, "abc")]).toEqual([[false, false, true], ABC]);
  next.close();
  expect(threads.map(({ options }) => options.argv?.[0])).toEqual(["hash-worker", "hash-worker"]);
});

test("the end of a dead thread's hashes does not disturb the thread that has replaced it", async () => {
  const { threads } = useWorker();
  const [doomed, late] = [new ThreadSha256("db"), new ThreadSha256("db")];
  await threads[0].terminate();
  const error = { message: "cannot hash the snapshot: storage thread is gone", cause: { name: "Panic" } };
  await expect(doomed.digest()).rejects.toMatchObject(error);
  const sums = [new ThreadSha256("db")];
  await expect(late.digest()).rejects.toMatchObject(error);
  for (const sum of [doomed, late]) sum.close();
  sums.push(new ThreadSha256("db"));
  for (const sum of sums) sum.close();
  expect(threads).toHaveLength(2);
});

test.each([
  [16 << 20, 3, 1],
  [(16 << 20) - 4096, 3, 0],
  [16 << 20, undefined, 0],
])(
  "the SHA-256 of a view of %i bytes with the descriptor %s takes %i threads",
  (bytes, descriptor, count) => {
    const { threads } = useWorker();
    const pin = { state: { pages: bytes / 4096, pageSize: 4096 } } as TreePin;
    new TreeView({ path: "db", descriptor } as DiskFile, pin, async () => {}).openSha256().close();
    expect(threads).toHaveLength(count);
  },
);
