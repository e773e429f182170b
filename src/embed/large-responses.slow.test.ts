// Tests that a member under a memory limit serves large deletes, transactions and JSON responses while memory is
// free, waits while garbage is in the way, and rejects them only after that.

import { expect, onTestFinished, test, vi } from "vitest";
import { Client, op } from "#client";
import type { Server } from "#server";
import { Etcd } from "./etcd.js";

const KEYS = 19;
const VALUE = Buffer.alloc(1e6, "value");
const PREFIX = { prefix: true };
const DELETE = { success: [op.delete("k", { ...PREFIX, prevKv: true })] };
const LIST = { success: [op.get("k", PREFIX)] };
/** The same prefix in JSON. */
const RANGE = { key: btoa("k"), range_end: btoa("l") };

async function start() {
  const memoryLimit = { bytes: 256 << 20, used: () => 0, collect: () => {} };
  const settings = {
    listenClientUrls: ["http://127.0.0.1:0"],
    listenPeerUrls: [],
    logLevel: "error" as const,
  };
  const etcd = await Etcd.start(settings, { memory: true, memoryLimit });
  onTestFinished(() => etcd.stop());
  const client = new Client({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  onTestFinished(() => client.close());
  for (let i = 0; i < KEYS; i++) await client.kv.put(`k${i}`, VALUE);
  const { memory, state } = (etcd as unknown as { server: Server }).server;
  const post = (path: string, body: object): Promise<Response> =>
    fetch(`http://127.0.0.1:${etcd.clientPort()}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
  return { client, post, store: state.store, claim: vi.spyOn(memory, "claim") };
}

function countValues(json: string): number {
  const expected = VALUE.toString("base64");
  let count = 0;
  JSON.parse(json, (name, value) => (name === "value" && value === expected ? ++count : value));
  return count;
}

test("a watcher gets all previous values of a delete of 19 MB at a limit of 256 MiB, and later events", async () => {
  const { client, post } = await start();
  const response = await post("watch", { create_request: { ...RANGE, prev_kv: true } });
  await client.kv.delete("k", PREFIX);
  await client.kv.put("k", VALUE);
  const chunks: Uint8Array[] = [];
  let lines = 0;
  for await (const chunk of response.body!) {
    chunks.push(chunk);
    lines += Buffer.from(chunk).toString().split("\n").length - 1;
    if (lines === 3) break;
  }
  expect(Buffer.concat(chunks).toString().trim().split("\n").map(countValues)).toEqual([0, KEYS, 1]);
});

test.each([
  ["read-only", LIST, KEYS],
  ["deleting", DELETE, 0],
])(
  "a %s transaction is rejected without effect by a shortage, and only delayed by garbage",
  async (_kind, txn, left) => {
    const { claim, client, store } = await start();
    claim.mockReturnValueOnce("unmeasured").mockReturnValueOnce("denied").mockReturnValueOnce("denied");
    const message = expect.stringContaining("returns or keeps");
    await expect(client.kv.txn(txn)).rejects.toMatchObject({ message, retryable: false });
    expect(store.keyCount).toBe(KEYS);
    // The first denial is that of an estimate, which a count corrects.
    claim.mockReturnValueOnce("denied").mockReturnValueOnce("unmeasured");
    expect((await client.kv.txn(txn)).succeeded).toBe(true);
    expect(store.keyCount).toBe(left);
  },
);

test("the JSON gateway sends a large list even if no memory is free, and a large transaction if it is", async () => {
  const { claim, post } = await start();
  const txn = await post("kv/txn", { success: [{ request_range: RANGE }] });
  expect(countValues(await txn.text())).toBe(KEYS);
  claim.mockReturnValue("denied");
  expect(countValues(await (await post("kv/range", RANGE)).text())).toBe(KEYS);
});
