// Tests that a member reports keys that fill its memory limit, and rejects none of them.

import { expect, onTestFinished, test, vi } from "vitest";
import { op } from "#client";
import type { Server } from "#server";
import { Etcd } from "./etcd.js";

const MIB = 1024 * 1024;
const keyOf = (i: number): string => `k${i}`.padEnd(40, "-");

/** Starts a member of 256 MiB in which each byte of a key counts for many, so that a few keys are enough. */
async function start(heapFill: number) {
  const memoryLimit = { bytes: 256 * MIB, used: () => 0, heapFill: () => heapFill, collect: () => {} };
  const settings = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [] };
  const etcd = await Etcd.start(settings, { memory: true, memoryLimit });
  onTestFinished(() => etcd.stop());
  const { memory, state } = (etcd as unknown as { server: Server }).server;
  for (const name of ["indexBytes", "freedIndexBytes"]) {
    const { get } = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(state.store), name)!;
    Object.defineProperty(state.store, name, { get: () => 10_000 * get!.call(state.store) });
  }
  const metric = async (name: string): Promise<number> => {
    await new Promise<void>((resolve) => memory.afterSample(resolve));
    const text = await (await fetch(`http://127.0.0.1:${etcd.clientPort()}/metrics`)).text();
    return Number(new RegExp(`^etcd_server_memory_${name} (.*)$`, "m").exec(text)![1]);
  };
  return { client: etcd.client(), leases: state.leases, metric, warn: vi.spyOn(etcd.logger, "warn") };
}

test.each([
  { cause: "new keys", keys: 120, rounds: 1, heapFill: 0, level: 0 },
  { cause: "old revisions", keys: 10, rounds: 80, heapFill: 0, level: 0 },
  { cause: "new keys beside a leak", keys: 120, rounds: 1, heapFill: 0.9, level: 3 },
])(
  "$cause are reported but not rejected, also while the index holds their memory after a cleanup",
  async ({ keys, rounds, heapFill, level }) => {
    const { client, metric, warn } = await start(heapFill);
    const { kv } = client;
    const success = Array.from({ length: keys }, (_, i) => op.put(keyOf(i), ""));
    for (let i = 0; i < rounds; i++) await kv.txn({ success });
    expect(await metric("keys_ratio")).toBeGreaterThan(1);
    expect(await metric("pressure_level")).toBe(level);
    expect(warn).toHaveBeenCalledWith(
      expect.stringContaining("keys are filling"),
      expect.objectContaining({ keys }),
    );
    await kv.put("new", "");
    await kv.txn({ success: [op.put("newer", ""), op.put(keyOf(0), "updated")] });

    await kv.compact((await kv.delete("k", { prefix: true })).header.revision, { physical: true });
    expect(await metric("keys_ratio")).toBeGreaterThan(1);
  },
);

test("the leases' copies of their keys count until the keys leave them", async () => {
  const { client, leases } = await start(0);
  const { id: lease } = await client.lease.grant(600);
  await client.kv.put(keyOf(0), "", { lease });
  const bytes = leases.keyBytes;
  expect(bytes).toBeGreaterThan(keyOf(0).length);
  for (const i of [0, 1, 2, 3]) await client.kv.put(keyOf(i), "", { lease });
  expect(leases.keyBytes).toBe(4 * bytes);
  await client.kv.put(keyOf(0), "");
  await client.kv.delete(keyOf(1));
  expect(leases.keyBytes).toBe(2 * bytes);
  await client.lease.revoke(lease);
  expect(leases.keyBytes).toBe(0);
});
