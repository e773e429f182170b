// Tests how a server divides messages into DATA frames. test/compatibility/differential/wire.slow.test.ts compares
// that with the Go etcd.

import { expect, onTestFinished, test, vi } from "vitest";
import {
  call,
  DATA,
  END_STREAM,
  RawClient,
  windowUpdate,
} from "../../../test/compatibility/http2/raw-client.js";
import { Setting } from "../http2/protocol.js";
import { RpcListener } from "../net/listener.js";
import { RpcServer } from "./server.js";
import type { ServerCall } from "./server-call.js";
import type { ServerConnection } from "./server-connection.js";

/** Responds while the stream's window is closed, and then opens it by each of the `grants`. */
async function respondLate(
  respond: (call: ServerCall) => void,
  grants: readonly number[],
): Promise<{ frameSizes: number[]; writes: number }> {
  const server = new RpcServer();
  const called = new Promise<ServerCall>((resolve) => {
    server.register("test.Service", "Echo", "serverStream", (call) => void resolve(call));
  });
  const listener = new RpcListener({ rpc: server });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  const client = await RawClient.open({ host: "127.0.0.1", port: listener.port }, [
    Setting.InitialWindowSize,
    0,
  ]);
  onTestFinished(() => {
    client.destroy();
    server.close();
    return listener.close();
  });
  client.send(call(1));
  respond(await called);
  await client.until(({ streamId }) => streamId === 1);
  const [connection] = server.group.members;
  const write = vi.spyOn((connection as ServerConnection).socket, "write");
  client.send(...grants.map((bytes) => windowUpdate(1, bytes)));
  await client.until(({ streamId, flags }) => streamId === 1 && (flags & END_STREAM) !== 0);
  const frameSizes = client.frames.filter(({ type }) => type === DATA).map(({ payload }) => payload.length);
  return { frameSizes, writes: write.mock.calls.length };
}

test("messages that have waited get a frame each, and the frames share one write", async () => {
  const respond = (call: ServerCall): void => {
    for (let i = 0; i < 100; i++) call.send(new Uint8Array(i));
    call.end();
  };
  const frameSizes = Array.from({ length: 100 }, (_, i) => 5 + i);
  expect(await respondLate(respond, [60_000])).toEqual({ frameSizes, writes: 1 });
});

test("a frame ends with its message, however the message was written", async () => {
  const respond = (call: ServerCall): void => {
    call.send(new Uint8Array(20_000));
    call.sendWithBody(new Uint8Array(10), 0, 10, new Uint8Array(100));
    call.sendWithBody(new Uint8Array(10), 0, 10, new Uint8Array(9000));
    call.replyLent(new Uint8Array(17_000), () => {});
  };
  expect((await respondLate(respond, [60_000])).frameSizes).toEqual([16_384, 3621, 115, 9015, 16_384, 621]);
});

test("the rest of a message that the window has split does not share a frame with the next", async () => {
  const respond = (call: ServerCall): void => {
    for (let i = 0; i < 3; i++) call.send(new Uint8Array(95));
    call.end();
  };
  expect((await respondLate(respond, [3, 147, 150])).frameSizes).toEqual([3, 97, 50, 50, 100]);
});
