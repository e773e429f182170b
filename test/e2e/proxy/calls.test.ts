// Tests calls through the gRPC proxy whose response depends on other calls. The cluster is a fake.

import { afterEach, beforeEach, expect, test } from "vitest";
import { SILENT, utf8 } from "#base";
import { Client } from "#client";
import { lockpb, rpcpb } from "#proto";
import { createProxyServer, inProcessConnector } from "#proxy";
import { until } from "#testing";
import { FakeCluster } from "../../../src/client/testkit.js";

/** More than a connection may have of calls that do not wait for others. */
const LOCKS = 1100;

let cluster: FakeCluster;
let backend: Client;
let caller: Client;

beforeEach(() => {
  cluster = new FakeCluster();
  backend = cluster.client([1], { callTimeoutMs: undefined });
  const connector = inProcessConnector(createProxyServer(backend, SILENT));
  caller = new Client({ endpoints: ["127.0.0.1:1"], connector });
});

afterEach(() => {
  caller.close();
  backend.close();
});

test("a lock can be released however many callers wait for it", async () => {
  cluster.handler = (_port, path) => (path.endsWith("/Lock") ? new Promise(() => {}) : new Uint8Array(0));
  const { lock, unlock } = lockpb.Lock.method;
  for (let i = 0; i < LOCKS; i++) caller.call(lock, { name: utf8("l"), lease: BigInt(i) }).catch(() => {});
  await until(() => cluster.calls.length >= 1000);
  await caller.call(unlock, { key: utf8("l/1") });
});

test("requests that a member serves locally need no leader behind the proxy either", async () => {
  const asked: string[] = [];
  cluster.handler = (_port, path, { metadata }) => {
    asked.push(`${path.split("/")[2]} ${metadata["hasleader"] ?? "false"}`);
    return new Uint8Array(0);
  };
  // With one endpoint no call could go elsewhere.
  const several = cluster.client([1, 2], { callTimeoutMs: undefined });
  const connector = inProcessConnector(createProxyServer(several, SILENT));
  const caller = new Client({ endpoints: ["127.0.0.1:1"], connector });
  const { txn } = rpcpb.KV.method;
  const read = (serializable: boolean) => ({
    request: { case: "requestRange" as const, value: { key: utf8("a"), serializable } },
  });
  await caller.call(txn, { success: [read(true)], failure: [read(true)] });
  await caller.call(txn, { success: [read(true), read(false)] });
  await caller.cluster.list({ serializable: true });
  await caller.cluster.list();
  caller.close();
  several.close();
  expect(asked).toEqual(["Txn false", "Txn true", "MemberList false", "MemberList true"]);
});
