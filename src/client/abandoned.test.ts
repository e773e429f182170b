// Tests the cleanup of a client that is garbage-collected without having been closed.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { RpcListener, RpcServer } from "#rpc";
import { turns, until } from "#testing";
import { Client } from "./client.js";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

test("an abandoned client closes its connections, but not while a call, a watch or a service is in use", async () => {
  const server = new RpcServer();
  server.register("etcdserverpb.KV", "Range", "unary", (call) => call.reply(new Uint8Array(0)));
  server.register("etcdserverpb.Watch", "Watch", "bidi", () => ({}));
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const create = () => new Client({ endpoints: [`127.0.0.1:${listener.port}`], autoSyncMs: 60_000 });
  for (let i = 0; i < 5; i++) await create().kv.get("a");
  const { kv } = create();
  await kv.get("a");
  create().watch.create("a");
  await until(() => {
    collect();
    return server.group.members.size <= 2;
  });
  for (let i = 0; i < 5; i++) {
    collect();
    await turns();
  }
  expect(server.group.members.size).toBe(2);
  await kv.get("a");
  server.close();
  await listener.close();
});
