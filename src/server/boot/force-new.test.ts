// Tests --force-new-cluster, with which a surviving member continues alone with the data on its disk.

import { expect, test } from "vitest";
import { utf8 } from "#base";
import { ConfState, Entry, EntryType, Operation, wrapRequest } from "#proto";
import { writeConfState } from "#replica";
import { BboltBackend, MemoryDisk, Wal } from "#storage";
import { Life } from "../testkit.js";

function putOf(key: string): Uint8Array {
  const body = Operation.Put.encode({ key: utf8(key), value: utf8("v") });
  return wrapRequest(1, 2, new Uint8Array(), Operation.Put.field, body, 0, body.length);
}

test("the tail of the log is kept, although the member has not learned that it is committed", async () => {
  const disk = new MemoryDisk();
  const before = await Life.begin(disk);
  await before.put("k1");
  await before.server.stop();
  const { wal, contents } = await Wal.open(disk, "/d/member/wal");
  const { index, term } = contents.entries.at(-1)!;
  const change = contents.entries.find(({ type }) => type === EntryType.ConfChange)!;
  await wal.save(undefined, [
    new Entry(term, index + 1, EntryType.Normal, putOf("k2")),
    new Entry(term, index + 2, EntryType.ConfChange, change.data),
    new Entry(term, index + 3, EntryType.Normal, putOf("k3")),
  ]);
  await wal.close();

  const alone = await Life.begin(disk, { config: { forceNewCluster: true } });
  expect(["k1", "k2", "k3"].map((key) => alone.has(key))).toEqual([true, true, false]);
  await alone.server.stop();
});

test("a member that was removed is rejected, and its log stays as it is", async () => {
  const disk = new MemoryDisk();
  const before = await Life.begin(disk);
  await before.server.stop();
  const backend = await BboltBackend.open({ disk, path: "/d/member/snap/db", inProcess: true });
  writeConfState(backend, new ConfState([2n, 3n]));
  await backend.commit();
  await backend.close();
  for (let start = 0; start < 2; start++)
    await expect(Life.begin(disk, { config: { forceNewCluster: true } })).rejects.toThrow(
      /was removed from its cluster.*`etcdutl snapshot restore \/d\/member\/snap\/db /,
    );
});
