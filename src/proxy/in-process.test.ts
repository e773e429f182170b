// Tests that a member's own services call its API with the permissions of their caller.

import { create, toBinary } from "@bufbuild/protobuf";
import { afterEach, expect, test, vi } from "vitest";
import { BACKGROUND_CLOCK } from "#base";
import { lockpb, StatusCode } from "#proto";
import { Metadata, RpcServer, type ServerCall } from "#rpc";
import { turns, until } from "#testing";
import type { ProxyCall } from "./call.js";
import { lockHandlers } from "./concurrency.js";
import { InProcessClients } from "./in-process.js";

const server = new RpcServer();
const clients = new InProcessClients(server, "lock");
server.register("etcdserverpb.KV", "DeleteRange", "unary", (call) => {
  call.fail(StatusCode.PermissionDenied, `${call.commonName ?? ""}/${call.metadata.get("token")}`);
});

afterEach(() => {
  vi.restoreAllMocks();
  clients.close();
  server.close();
});

/** Who the member thinks is calling when `caller` unlocks a key. */
function unlockAs(caller: Pick<ProxyCall, "commonName" | "connectionSlot" | "metadata">): Promise<string> {
  const unlock = lockHandlers(clients.withClient).Unlock;
  const request = create(lockpb.UnlockRequestSchema, { key: Uint8Array.of(1) });
  return new Promise((resolve, reject) => {
    const call: ProxyCall = {
      ...caller,
      cancelled: false,
      reply: () => reject(new Error("the member should refuse")),
      fail: (_code, text) => resolve(text),
    };
    unlock(call, toBinary(lockpb.UnlockRequestSchema, request));
  });
}

test("the proxy forwards the caller's token, or the name in its certificate", async () => {
  const withToken = new Metadata([{ name: "token", value: "t1" } as Metadata["fields"][number]]);
  expect(await unlockAs({ metadata: withToken })).toBe("/t1");
  expect(await unlockAs({ commonName: "alice" })).toBe("alice/undefined");
  expect(await unlockAs({ commonName: "alice", metadata: withToken })).toBe("alice/t1");
  expect(await unlockAs({})).toBe("/undefined");
});

test("the calls of one connection share a client, and other connections have their own", async () => {
  const [first, second] = [{}, {}];
  for (const connectionSlot of [first, second, first]) await unlockAs({ connectionSlot });
  expect(server.group.members.size).toBe(2);
});

test("a lock that is retried on a new connection shares the client of the call that still waits", async () => {
  const clientOf = (remote: string, lease: bigint, commonName = "alice") =>
    clients.withClient({ connectionSlot: {}, remote, commonName }, async (client) => client, lease);
  const [first, retry, ...others] = await Promise.all([
    clientOf("10.0.0.1:1", 7n),
    clientOf("10.0.0.1:2", 7n),
    clientOf("10.0.0.1:3", 8n),
    clientOf("10.0.0.2:1", 7n),
    clientOf("10.0.0.1:4", 7n, "bob"),
  ]);
  expect(retry === first).toBe(true);
  expect(new Set([first, ...others, await clientOf("10.0.0.1:5", 7n)]).size).toBe(5);
});

test("a cancelled lock ends only with its cleanup, which is given up after 30 s", async () => {
  const txns: ServerCall[] = [];
  server.register("etcdserverpb.KV", "Txn", "unary", (call) => void txns.push(call));
  const timers = vi.spyOn(BACKGROUND_CLOCK, "setTimer");
  const lock = lockHandlers(clients.withClient).Lock;
  const fail = vi.fn();
  const call: ProxyCall = { cancelled: false, reply: vi.fn(), fail };
  lock(call, toBinary(lockpb.LockRequestSchema, create(lockpb.LockRequestSchema, { lease: 7n })));
  await until(() => txns.length > 0, "the transaction");
  call.observer?.onCancel?.();
  await turns(20);
  expect([fail.mock.calls.length, txns[0].cancelled]).toEqual([0, false]);
  for (const [ms, run] of [...timers.mock.calls]) if (ms === 30_000) run();
  await until(() => fail.mock.calls.length > 0 && txns[0].cancelled, "the end of the cleanup");
  expect(txns.length).toBe(1);
});

test("responses that become ready together reach a client over many event-loop iterations", async () => {
  const count = 1000;
  const ranges: ServerCall[] = [];
  server.register("etcdserverpb.KV", "Range", "unary", (call) => void ranges.push(call));
  await clients.withClient({}, async (client) => {
    let received = 0;
    const gets = Array.from({ length: count }, () => client.kv.get("k").then(() => received++));
    await until(() => ranges.length === count, "the ranges");
    for (const call of ranges) call.reply(new Uint8Array(0));
    while (received < count) {
      const before = received;
      await turns(1);
      expect(received - before).toBeLessThan(count / 4);
    }
    await Promise.all(gets);
  });
});
