// Tests the parts of etcd3's watchers that etcd3.slow.test.ts does not compare with the original.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Client, WatchCanceledError, type Watcher } from "#client";
import { Etcd } from "#embed";
import { KeyValue, ResponseHeader } from "#proto";
import { until } from "#testing";
import { Etcd3, EtcdError } from "./index.js";

const LISTEN = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [], logLevel: "error" as const };

test("a watcher connects without an explicit start", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = client.watch().key("k").watcher();
  await once(watcher, "connected");
  const put = once(watcher, "put");
  await client.put("k").value("v");
  expect(String((await put)[0].value)).toBe("v");
  client.close();
});

test("an application gets old events however late it receives its watcher", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  await client.put("k").value("v");
  const builder = client.watch().key("k").startRevision("1");
  const open = async () => Promise.all([(async () => builder.create())()]);
  const [watcher] = await (async () => open())();
  const [kv] = await once(watcher, "put");
  expect(kv).toMatchObject({ value: Buffer.from("v") });
  client.close();
});

test("a watcher reports a reconnection even if nothing changes", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-compat-"));
  const start = (port: number) =>
    Etcd.start({ ...LISTEN, listenClientUrls: [`http://127.0.0.1:${port}`], dataDir: join(dataDir, "m") });
  let server = await start(0);
  const port = server.clientPort();
  const client = new Etcd3({ hosts: `127.0.0.1:${port}` });
  const watcher = await client.watch().key("k").create();
  const lost = once(watcher, "disconnected");
  await server.stop();
  await lost;
  const again = once(watcher, "connected");
  server = await start(port);
  await again;
  client.close();
  await server.stop();
  rmSync(dataDir, { recursive: true });
});

test("after a compaction, keys from before the watch are reported as deleted too", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-compat-"));
  const start = (port: number) =>
    Etcd.start({ ...LISTEN, listenClientUrls: [`http://127.0.0.1:${port}`], dataDir: join(dataDir, "m") });
  let server = await start(0);
  const port = server.clientPort();
  const client = new Etcd3({ hosts: `127.0.0.1:${port}` });
  await client.put("k1").value("from before");
  const watcher = await client.watch().prefix("k").create();
  const deleted: string[] = [];
  watcher.on("delete", ({ key }) => deleted.push(String(key)));
  const put = once(watcher, "put");
  await client.put("k2").value("2");
  await put;
  await server.stop();

  // Elsewhere, so that the watch cannot see it.
  server = await start(0);
  const other = new Client({ endpoints: [`127.0.0.1:${server.clientPort()}`] });
  await other.kv.delete("k1");
  const { header } = await other.kv.put("k3", "3");
  await other.kv.compact(header.revision);
  other.close();
  await server.stop();

  const next = once(watcher, "put");
  server = await start(port);
  await next;
  expect(deleted).toEqual(["k1"]);
  client.close();
  await server.stop();
  rmSync(dataDir, { recursive: true });
});

test("an exception in a listener does not end the watch", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = await client.watch().key("k").create();
  const seen: string[] = [];
  watcher.on("error", (error) => seen.push(`error: ${error.message}`));
  watcher.on("put", ({ value }) => seen.push(JSON.parse(String(value))));
  const uncaught = new Promise<Error>((resolve) => {
    const listeners = process.listeners("uncaughtException");
    process.removeAllListeners("uncaughtException");
    process.once("uncaughtException", (error) => {
      for (const listener of listeners) process.on("uncaughtException", listener);
      resolve(error);
    });
  });
  await client.put("k").value("no JSON");
  await client.put("k").value('"good"');
  expect(await uncaught).toBeInstanceOf(SyntaxError);
  await until(() => seen.length === 1);
  expect(seen).toEqual(["good"]);
  client.close();
});

test("a rejected watch has the same error as in etcd3", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const { header } = await client.put("k").value("1");
  await client.put("k").value("2");
  await client.kv.compact({ revision: Number(header.revision) + 1 });
  const watcher = await client.watch().key("k").startRevision(header.revision).create();
  expect((await once(watcher, "error"))[0]).toBeInstanceOf(EtcdError);
  client.close();
});

test("no event is emitted after a watch has ended", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = await client.watch().prefix("k").create();
  const seen: string[] = [];
  let isOver = false;
  watcher.on("put", ({ key }) => {
    seen.push(`${key} ${isOver ? "after" : "before"}`);
    void watcher.cancel().then(() => {
      isOver = true;
    });
  });
  const end = once(watcher, "end");
  const { watch } = watcher as unknown as { watch: Watcher };
  const header = new ResponseHeader();
  for (const name of ["k1", "k2"]) {
    const kv = Object.assign(new KeyValue(), { key: Buffer.from(name) });
    watch.deliver({
      header,
      events: [{ type: "put", kv, prevKv: undefined }],
      created: false,
      progress: false,
    });
  }
  await end;
  expect(seen).toEqual(["k1 before"]);
  client.close();
});

test("a watch reports the data that a restore with bumped revisions has brought back", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = await client.watch().prefix("k").create();
  const seen: string[] = [];
  watcher.on("put", ({ value }) => seen.push(String(value)));
  await client.put("k").value("lost");
  await until(() => seen.length === 1);
  const inside = watcher as unknown as { watch: Watcher; calls: { client: Client } };
  const { kv } = inside.calls.client;
  const get = kv.get.bind(kv);
  kv.get = async (...args) => {
    const response = await get(...args);
    Object.assign(response.kvs[0], { value: Buffer.from("kept"), modRevision: 1 });
    return response;
  };
  inside.watch.finish(new WatchCanceledError(11, "compacted", 1, undefined));
  await until(() => seen.length === 2);
  expect(seen).toEqual(["lost", "kept"]);
  client.close();
});
