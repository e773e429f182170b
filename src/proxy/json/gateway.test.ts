// Tests that the server sees, and can free, what the gateway holds for a client that does not read.

import { createServer } from "node:http";
import { type Duplex, duplexPair } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { messageBytes, rpcpb } from "#proto";
import { RpcServer } from "#rpc";
import { until } from "#testing";
import { JsonGateway } from "./gateway.js";

const KV = { value: new Uint8Array(600_000) };

/** Sends a request from a client that reads nothing. Returns the server, and its end of the HTTP connection. */
async function unread(path: string): Promise<{ rpc: RpcServer; socket: Duplex }> {
  const rpc = new RpcServer();
  rpc.register("etcdserverpb.KV", "Range", "unary", (call) =>
    call.reply(messageBytes(rpcpb.RangeResponseSchema, { kvs: [KV, KV] })),
  );
  rpc.register("etcdserverpb.Watch", "Watch", "bidi", (call) => {
    call.send(messageBytes(rpcpb.WatchResponseSchema, { events: [{ kv: KV }] }));
    return {};
  });
  const gateway = new JsonGateway(rpc, () => false);
  const http = createServer((request, response) => void gateway.serve(request, response, path));
  const [client, socket] = duplexPair();
  onTestFinished(() => {
    socket.destroy();
    http.close();
    rpc.close();
  });
  http.emit("connection", socket);
  client.write("POST / HTTP/1.1\r\nHost: test\r\nContent-Length: 2\r\n\r\n{}");
  await until(() => socket.writableLength > 100_000, "the response");
  return { rpc, socket };
}

test.each([
  ["kv/range", 1_200_000],
  ["watch", 600_000],
])("the unread response to %s counts as output, and shedding it closes its socket", async (path, bytes) => {
  const { rpc, socket } = await unread(path);
  const [served] = rpc.group.members;
  expect(served.outputBytes).toBeGreaterThan(bytes);
  expect(rpc.group.shed(1)).toBe(1);
  expect(socket.destroyed).toBe(true);
});
