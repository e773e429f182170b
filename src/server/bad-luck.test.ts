// Tests a real member, with its real WAL, on an in-memory disk that fails on demand. Every acknowledged write
// must survive a restart, and nothing may be acknowledged after a failure.

import { describe, expect, test, vi } from "vitest";
import { NODE_CLOCK, Panic, SeededRandom, utf8, WireWriter } from "#base";
import { decodeRangeRequest, ErrStopped, messageBytes, Operation, type RpcError, rpcpb } from "#proto";
import { MemoryDisk } from "#storage";
import { ManualClock, until } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { Life } from "./testkit.js";

/** Puts until one is rejected. Time passes between them, because a small database commit waits for a second. */
async function putUntilRefused(
  life: Life,
  clock: ManualClock,
  acknowledged: string[],
  name: string,
): Promise<RpcError> {
  for (let i = 0; i < 1000; i++) {
    clock.advance(20);
    const key = `${name}${i}`;
    const error = await life.put(key);
    if (error !== undefined) return error;
    acknowledged.push(key);
  }
  throw new Error("nothing was ever refused");
}

describe("a disk that fails", () => {
  test.each([
    ["datasync", "EIO"],
    ["write", "EIO"],
    ["write", "ENOSPC"],
  ])(
    "a %s of the WAL that fails with %s stops the member, and loses nothing acknowledged",
    async (kind, code) => {
      const disk = new FaultyDisk();
      const life = await Life.begin(disk);
      const acknowledged: string[] = [];
      for (let i = 0; i < 20; i++) {
        expect(await life.put(`k${i}`)).toBeUndefined();
        acknowledged.push(`k${i}`);
      }
      disk.plan = (operation) =>
        operation.kind === kind && operation.path.endsWith(".wal") ? { fail: code } : {};
      const refused = await life.put("late");
      // The very first put fails, and not by a timeout.
      expect(refused?.message).toBe("etcdserver: server stopped");
      expect(life.fatal).toHaveLength(1);
      expect(String(life.fatal[0])).toMatch(new RegExp(`wal: write failed: .*\\.wal.*${code}`));
      // It stays rejected, and the disk's recovery changes nothing.
      disk.plan = () => ({});
      expect((await life.put("later"))?.message).toBe("etcdserver: server stopped");
      await life.server.stop();

      const again = await Life.begin(disk.crash(new SeededRandom(7)));
      for (const key of acknowledged) expect(again.has(key)).toBe(true);
      expect(again.has("later")).toBe(false);
      expect(await again.put("goes on")).toBeUndefined();
      await again.server.stop();
    },
  );

  test("a failed database commit stops the member, and the WAL has everything", async () => {
    const disk = new FaultyDisk();
    const life = await Life.begin(disk);
    const acknowledged: string[] = [];
    expect(await life.put("before")).toBeUndefined();
    disk.plan = (operation) => (operation.path.endsWith("/db") ? { fail: "EIO" } : {});
    for (let i = 0; i < 5; i++) if ((await life.put(`k${i}`)) === undefined) acknowledged.push(`k${i}`);
    await until(() => life.fatal.length > 0, "the commit fails");
    expect(String(life.fatal[0])).toContain("EIO");
    expect((await life.put("after"))?.message).toBe("etcdserver: server stopped");
    disk.plan = () => ({});
    await life.server.stop();
    const again = await Life.begin(disk.crash(new SeededRandom(3)));
    for (const key of ["before", ...acknowledged]) expect(again.has(key)).toBe(true);
    await again.server.stop();
  });
});

test("a transaction that a failed disk read left half applied is not committed by a view", async () => {
  const disk = new FaultyDisk();
  const first = await Life.begin(disk);
  await first.put("old");
  // Behind it the start reads so much that the key has to be read again.
  const large = { key: utf8("large"), value: new Uint8Array(1 << 20) };
  await first.propose(Operation.Put, messageBytes(rpcpb.PutRequestSchema, large));
  await first.server.stop();
  const life = await Life.begin(disk, { config: { backendBatchIntervalMs: 60_000 } });
  const put = (key: string) => ({
    request: { case: "requestPut" as const, value: { key: utf8(key), value: utf8("v"), prevKv: true } },
  });
  disk.plan = ({ kind, path }) => (kind === "read" && path.endsWith("/db") ? { fail: "EIO" } : {});
  const body = messageBytes(rpcpb.TxnRequestSchema, { success: [put("new"), put("old")] });
  expect(await life.propose(Operation.Txn, body), "its client does not wait in vain").toBe(ErrStopped);
  await until(() => life.fatal.length > 0, "the read fails");
  disk.plan = () => ({});
  // A client's snapshot that has waited for another one to end.
  await expect(life.backend.openView()).rejects.toThrow(Panic);
  await life.server.stop();
  const again = await Life.begin(disk);
  expect(again.server.state.store.currentRevision).toBe(4);
  await again.server.stop();
});

test("no space for the next WAL segment raises NOSPACE, which stops growth but allows reads and deletions", async () => {
  const disk = new FaultyDisk();
  let isFull = false;
  disk.plan = (operation) =>
    // The little that is left is enough for records, not for filling a whole segment.
    isFull && operation.kind === "write" && operation.path.endsWith(".tmp") && operation.bytes > 4096
      ? { fail: "ENOSPC" }
      : {};
  const clock = new ManualClock();
  const life = await Life.begin(disk, { clock, segmentBytes: 16 * 1024 });
  const { alarms } = life.server.state;
  expect(await life.put("first")).toBeUndefined();
  isFull = true;
  const acknowledged: string[] = [];
  const refused = await putUntilRefused(life, clock, acknowledged, "k");
  expect(refused.message).toBe("etcdserver: mvcc: database space exceeded");
  expect(alarms.names()).toEqual(["NOSPACE"]);
  expect(life.fatal).toEqual([]);
  expect(life.has("first")).toBe(true);
  await life.server.stop();
  isFull = false;
  const again = await Life.begin(disk.crash(new SeededRandom(5)), { segmentBytes: 16 * 1024 });
  for (const key of acknowledged) expect(again.has(key)).toBe(true);
  expect(again.server.state.alarms.names()).toEqual(["NOSPACE"]);
  await again.server.stop();
});

test("no space for the database raises NOSPACE; nothing is lost, and writes resume once there is space", async () => {
  const disk = new FaultyDisk();
  const clock = new ManualClock();
  const life = await Life.begin(disk, { clock });
  const { alarms } = life.server.state;
  const fill = (): void => {
    disk.plan = ({ kind, path }) => (kind === "write" && path.endsWith("/db") ? { fail: "ENOSPC" } : {});
  };
  const acknowledged: string[] = [];
  fill();
  const refused = await putUntilRefused(life, clock, acknowledged, "k");
  expect(refused.message).toBe("etcdserver: mvcc: database space exceeded");
  expect(life.has(acknowledged[0])).toBe(true);
  disk.plan = () => ({});
  await until(() => {
    clock.advance(100);
    return alarms.names().length === 0;
  }, "the alarm ends by itself");
  expect(await life.put("later")).toBeUndefined();
  fill();
  await putUntilRefused(life, clock, acknowledged, "again");
  await life.server.stop();
  expect(life.fatal).toEqual([]);
  disk.plan = () => ({});
  const again = await Life.begin(disk.crash(new SeededRandom(5)));
  for (const key of ["later", ...acknowledged]) expect(again.has(key)).toBe(true);
  await again.server.stop();
});

test("a start that fails at any operation of the disk leaves a directory that the next start can use", async () => {
  const settled = new FaultyDisk();
  const life = await Life.begin(settled, { config: { snapshotCount: 5 } });
  for (let i = 0; i < 30; i++) await life.put(`k${i}`);
  await life.server.stop();
  let failures = 0;
  for (let at = 1; at < 200; at++) {
    const disk = settled.clone();
    disk.failAt(at, "EIO");
    const started = await Life.begin(disk).then(
      (begun) => begun,
      () => undefined,
    );
    if (started === undefined) failures++;
    else await started.server.stop().catch(() => undefined);
    disk.plan = () => ({});
    if (started !== undefined && started.fatal.length === 0 && disk.operations < at) break;
    const again = await Life.begin(disk.crash(new SeededRandom(at)));
    for (let i = 0; i < 30; i++) expect(again.has(`k${i}`), `operation ${at}, key ${i}`).toBe(true);
    await again.server.stop();
  }
  expect(failures).toBeGreaterThan(5);
});

test("after a power loss in the first WAL write, the next start bootstraps again", async () => {
  const disk = new FaultyDisk();
  // With this name the state that follows the entry begins the second sector.
  const name = "n".repeat(308);
  const options = { config: { name, initialCluster: `${name}=http://localhost:2380` } };
  const first = await Life.begin(disk, options);
  await first.server.stop();
  const segment = "/d/member/wal/0000000000000000-0000000000000000.wal";
  await (await disk.open(segment, "r+")).write(512, new Uint8Array(8192));
  await disk.remove("/d/member/snap/db");
  const again = await Life.begin(disk, options);
  expect(await again.put("k")).toBeUndefined();
  await again.server.stop();
  const later = await Life.begin(disk, options);
  expect(later.has("k")).toBe(true);
  await later.server.stop();
});

test("a member that fails before it is ready reports the failure", async () => {
  const disk = new FaultyDisk();
  disk.plan = (operation) =>
    operation.kind === "datasync" && operation.path.endsWith(".wal") ? { fail: "EIO" } : {};
  await expect(Life.begin(disk)).rejects.toThrow("etcdserver: server stopped");
});

test("a database read that fails during a range request is a panic, and not only that request's error", async () => {
  const disk = new FaultyDisk();
  const first = await Life.begin(disk);
  await first.put("old");
  // The start reads this value last, so the key is no longer in the read buffer.
  const large = { key: utf8("large"), value: new Uint8Array(1 << 20) };
  await first.propose(Operation.Put, messageBytes(rpcpb.PutRequestSchema, large));
  await first.server.stop();
  const { server } = await Life.begin(disk);
  const request = decodeRangeRequest(messageBytes(rpcpb.RangeRequestSchema, { key: utf8("old") }));
  disk.plan = ({ kind, path }) => (kind === "read" && path.endsWith("/db") ? { fail: "EIO" } : {});
  expect(() => server.state.store.range(request, new WireWriter(64))).toThrow(Panic);
  disk.plan = () => ({});
  await server.stop();
});

test("the probe of the disk fails while a database commit hangs, although the WAL works", async () => {
  const life = await Life.begin(new MemoryDisk());
  const { replica } = life.server;
  const commit = life.backend.commit.bind(life.backend);
  let thaw = (): void => {};
  const thawed = new Promise<void>((resolve) => {
    thaw = resolve;
  });
  vi.spyOn(life.backend, "commit").mockImplementation((...args) => thawed.then(() => commit(...args)));
  await life.put("key");
  await expect.poll(() => replica.committer.pendingMs).toBeGreaterThan(0);
  expect(await replica.health.probeDisk()).toBe(true);
  const now = vi.spyOn(NODE_CLOCK, "now").mockReturnValue(NODE_CLOCK.now() + 5000);
  const probed = replica.health.probeDisk();
  now.mockRestore();
  expect(await probed).toBe(false);
  thaw();
  await life.server.stop();
});
