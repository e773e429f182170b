// Tests the parts of etcd3's software transactions that etcd3.slow.test.ts does not compare with the original.

import { afterEach, beforeEach, expect, test } from "vitest";
import { Etcd } from "#embed";
import { Etcd3 } from "./index.js";

const LISTEN = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [], logLevel: "error" as const };

let server: Etcd;
let client: Etcd3;

beforeEach(async () => {
  server = await Etcd.start(LISTEN, { memory: true });
  client = new Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
});
afterEach(async () => {
  client.close();
  await server.stop();
});

test("the last write to a key wins", async () => {
  await client.put("a").value("old");
  await client.stm().transact(async (tx) => {
    await tx.put("a").value("1");
    await tx.delete().key("a");
    await tx.put("a").value("2");
    await tx.put("b1").value("1");
    await tx.delete().prefix("b");
  });
  expect(await client.getAll()).toEqual({ a: "2" });
});

test("a key that another client has written meanwhile is not deleted", async () => {
  await client.put("a").value("1");
  await client.put("b").value("old");
  const seen: unknown[] = [];
  await client.stm().transact(async (tx) => {
    seen.push(await tx.get("a"));
    if (seen.length === 1) await client.put("b").value("new");
    if (seen.length === 2) await client.put("b2").value("new");
    if (seen.length === 1) await tx.delete().key("b");
    else await tx.delete().prefix("b");
  });
  expect(seen).toEqual(["1", "1", "1"]);
});

test("impossible results are rejected", async () => {
  await client.put("a").value("1");
  const previous = client.stm().transact((tx) => tx.put("a").value("2").getPrevious());
  await expect(previous).rejects.toThrow("does not support prev_kv");
  const past = client.stm().transact((tx) => tx.get("a").revision(1).string());
  await expect(past).rejects.toThrow("does not support revision");
});
