// Tests a database and a WAL that do not belong together, because the WAL is missing, is an older copy, or
// comes from another cluster. The member must either recover everything, or refuse to start with the cause
// and a remedy.

import { beforeEach, expect, test } from "vitest";
import { MemoryDisk, Wal, WalSnapshot } from "#storage";
import { Life } from "../testkit.js";

const WAL = "/d/member/wal";
const SNAP = "/d/member/snap";

let disk: MemoryDisk;

/** Files by name. */
type Files = ReadonlyMap<string, Uint8Array>;

async function copyOf(from: MemoryDisk, directory: string): Promise<Files> {
  const files = new Map<string, Uint8Array>();
  for (const name of await from.list(directory)) {
    const file = await from.open(`${directory}/${name}`, "r");
    files.set(name, await file.read(0, await file.size()));
    await file.close();
  }
  return files;
}

async function replace(directory: string, files: Files): Promise<void> {
  await disk.removeTree(directory);
  await disk.makeDirectory(directory);
  for (const [name, bytes] of files) {
    const file = await disk.open(`${directory}/${name}`, "w+");
    await file.write(0, bytes);
    await file.close();
  }
}

/** Starts a member, writes so many keys and stops it. */
async function live(on: MemoryDisk, puts: number, token = "t"): Promise<void> {
  const life = await Life.begin(on, { config: { initialClusterToken: token } });
  for (let i = 0; i < puts; i++) expect(await life.put(`${token}${i}`)).toBeUndefined();
  await life.server.stop();
}

beforeEach(async () => {
  disk = new MemoryDisk();
  await live(disk, 5);
});

test("a database is rejected without its WAL, and opens completely with it", async () => {
  const log = await copyOf(disk, WAL);
  await disk.removeTree(WAL);
  await expect(Life.begin(disk)).rejects.toThrow(
    /there is no log in .*acknowledged writes. Remedy: start with the --wal-dir .*`etcdutl snapshot restore \/d\/member\/snap\/db /,
  );
  await replace(WAL, log);
  const life = await Life.begin(disk);
  expect(life.has("t4")).toBe(true);
  await life.server.stop();
});

test("a database beside an empty WAL is rejected", async () => {
  const { wal, contents } = await Wal.open(disk, WAL, new WalSnapshot());
  await wal.close();
  await disk.removeTree(WAL);
  await (await Wal.create(disk, WAL, contents.metadata)).close();
  await expect(Life.begin(disk)).rejects.toThrow(/there is an empty log in .*Remedy/);
});

test("a WAL that is older than the database is rejected", async () => {
  const log = await copyOf(disk, WAL);
  await live(disk, 20);
  await replace(WAL, log);
  await expect(Life.begin(disk)).rejects.toThrow(
    /has applied index \d+, but the log in .* ends at \d+. Remedy/,
  );
});

test("an older database catches up from the WAL", async () => {
  const database = await copyOf(disk, SNAP);
  await live(disk, 20);
  await replace(SNAP, database);
  const life = await Life.begin(disk);
  expect(life.has("t19")).toBe(true);
  await life.server.stop();
});

test("a database from before the WAL's snapshot is rejected", async () => {
  const database = (await copyOf(disk, SNAP)).get("db")!;
  const life = await Life.begin(disk, { config: { snapshotCount: 10 } });
  for (let i = 0; i < 30; i++) expect(await life.put(`k${i}`)).toBeUndefined();
  await life.server.stop();
  await replace(SNAP, new Map([...(await copyOf(disk, SNAP)), ["db", database]]));
  await expect(Life.begin(disk)).rejects.toThrow(
    /before the snapshot at \d+; failed to find database snapshot file \(snap: snapshot file doesn't exist\). Remedy/,
  );
});

test("the WAL of another cluster is rejected, even with equal terms", async () => {
  const other = new MemoryDisk();
  await live(other, 20, "other");
  await replace(WAL, await copyOf(other, WAL));
  await expect(Life.begin(disk)).rejects.toThrow(/have no member in common/);
});

test("a WAL without its first segments starts from the database if there is no snapshot file", async () => {
  const config = { snapshotCount: 10, snapshotCatchupEntries: 1, maxWals: 1 };
  const life = await Life.begin(disk, { config, segmentBytes: 1024 });
  for (let i = 0; i < 200; i++) expect(await life.put(`k${i}`)).toBeUndefined();
  await life.server.stop();
  const names = (await disk.list(WAL)).filter((name) => name.endsWith(".wal")).sort();
  // The last mark is in one of those that stay.
  for (const name of names.slice(0, -3)) await disk.remove(`${WAL}/${name}`);
  for (const name of await disk.list(SNAP)) if (name.endsWith(".snap")) await disk.remove(`${SNAP}/${name}`);
  const again = await Life.begin(disk, { config, segmentBytes: 1024 });
  expect([again.has("k0"), again.has("k199")]).toEqual([true, true]);
  await again.server.stop();
});
