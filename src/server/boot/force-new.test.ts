// Tests --force-new-cluster, with which a surviving member continues alone with the data on its disk.

import { expect, test } from "vitest";
import { utf8, WireWriter } from "#base";
import { changeContext } from "#cluster";
import {
  ConfChange,
  ConfChangeType,
  ConfState,
  Entry,
  EntryType,
  encodeConfChange,
  HardState,
  Operation,
  wrapRequest,
} from "#proto";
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

test("writes after the removal of another member are kept, although its commit was lost", async () => {
  const disk = new MemoryDisk();
  await (await Life.begin(disk)).server.stop();
  const { wal, contents } = await Wal.open(disk, "/d/member/wal");
  const { index, term } = contents.entries.at(-1)!;
  const other = {
    id: 2n,
    name: "other",
    peerUrls: ["http://127.0.0.1:22999"],
    clientUrls: [],
    isLearner: false,
  };
  const changes = [ConfChangeType.AddNode, ConfChangeType.RemoveNode].map((type, i) => {
    const out = new WireWriter(256);
    encodeConfChange(out, new ConfChange(0n, type, other.id, changeContext(other, false)));
    return new Entry(term, index + 1 + i, EntryType.ConfChange, out.finish());
  });
  const put = new Entry(term, index + 3, EntryType.Normal, putOf("k"));
  await wal.save(new HardState(term, contents.hardState.vote, index + 1), [...changes, put]);
  await wal.close();

  const config = { forceNewCluster: true, forceNewClusterBesideOthers: true };
  const alone = await Life.begin(disk, { config });
  expect(alone.has("k")).toBe(true);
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
