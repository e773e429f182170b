// Tests that a member's own services call its API with the permissions of their caller.

import { create, toBinary } from "@bufbuild/protobuf";
import { afterEach, expect, test } from "vitest";
import { lockpb, StatusCode } from "#proto";
import { Metadata, RpcServer } from "#rpc";
import type { ProxyCall } from "./call.js";
import { lockMethods } from "./concurrency.js";
import { InProcessClients } from "./in-process.js";

const server = new RpcServer();
const clients = new InProcessClients(server, "lock");
server.register("etcdserverpb.KV", "DeleteRange", "unary", (call) => {
  call.fail(StatusCode.PermissionDenied, `${call.commonName ?? ""}/${call.metadata.get("token")}`);
});

afterEach(() => {
  clients.close();
  server.close();
});

/** Who the member thinks is calling when `caller` unlocks a key. */
function unlockAs(caller: Pick<ProxyCall, "commonName" | "connectionSlot" | "metadata">): Promise<string> {
  const unlock = lockMethods(clients.withClient).find(({ name }) => name === "Unlock");
  if (unlock?.kind !== "unary") throw new Error("Lock.Unlock is a unary method");
  const request = create(lockpb.UnlockRequestSchema, { key: Uint8Array.of(1) });
  return new Promise((resolve, reject) => {
    const call: ProxyCall = {
      ...caller,
      cancelled: false,
      reply: () => reject(new Error("the member should refuse")),
      fail: (_code, text) => resolve(text),
    };
    unlock.handler(call, toBinary(lockpb.UnlockRequestSchema, request));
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
