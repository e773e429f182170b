// Tests the in-memory connection between a client and a server of the same process.

import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { ManualClock, turns } from "#testing";
import * as h2 from "../../../test/compatibility/http2/raw-client.js";
import { dial } from "../net/dial.js";
import { type Caller, connectInProcess } from "./in-process.js";
import { RpcServer } from "./server.js";
import type { ServerCall } from "./server-call.js";

function connect(caller?: Caller) {
  const server = new RpcServer({ clock: new ManualClock() });
  onTestFinished(() => server.close());
  return { server, socket: connectInProcess(server, caller) };
}

test("a call passes in both directions, and its handler sees the caller", async () => {
  const origin = { via: "gateway" };
  const { server, socket } = connect({
    remoteAddress: "192.0.2.1",
    remotePort: 7,
    commonName: "alice",
    origin,
  });
  const calls: ServerCall[] = [];
  server.register("t.S", "Echo", "unary", (call, request) => {
    calls.push(call);
    call.reply(request);
  });
  const client = await dial({ address: { path: "" }, openSocket: () => socket, clock: new ManualClock() });
  const request = Buffer.alloc(200_000, "abcdefg");
  expect(request.equals(await client.unary("/t.S/Echo", request))).toBe(true);
  expect(calls.map((call) => [call.remote, call.commonName, call.origin])).toEqual([
    ["192.0.2.1:7", "alice", origin],
  ]);
  client.close();
});

test.each([
  [{}, "address=local"],
  [{ remoteAddress: "192.0.2.1", remotePort: 7 }, "address=192.0.2.1"],
  [{ origin: { via: "gateway", remote: "192.0.2.2:7" } }, "address=192.0.2.2"],
  [{ origin: { via: "gateway", commonName: "bob" } }, "user=bob"],
  [{ commonName: "alice", origin: { via: "gateway", commonName: "bob" } }, "user=alice"],
])("the caller %j is charged as %s, until a handler knows better", (caller, client) => {
  const { served } = connect(caller).socket;
  expect(served.account).toEqual({ client, isProvisional: true });
  served.account = { client: "user=root" };
  expect(served.account).toEqual({ client: "user=root" });
});

test("the socket connects later, and its methods can be chained like those of a real one", async () => {
  const { socket } = connect();
  await once(socket, "connect");
  expect(socket.setNoDelay(true).ref().unref()).toBe(socket);
});

test("a client receives no more than its limit in one turn", async () => {
  const { socket } = connect({ bytesPerTurn: 16 });
  const sizes: number[] = [];
  socket.on("data", ({ length }) => sizes.push(length));
  await turns();
  // The server's SETTINGS take 27 bytes, and its WINDOW_UPDATE 13.
  expect(sizes).toEqual([16, 16, 8]);
});

test("a write is not done while the other end's buffer is full, and goes on when that is read", async () => {
  const { socket } = connect();
  await turns();
  const far = socket.served.socket.pause();
  const chunk = Buffer.concat([
    h2.PREFACE,
    h2.settings(),
    ...Array(8).fill(h2.frame(0xee, 0, 0, Buffer.alloc(16_384))),
  ]);
  socket.write(chunk);
  await turns();
  expect(socket.writableLength).toBe(chunk.length);
  far.resume();
  await turns();
  expect(socket.writableLength).toBe(0);
});

test.each(["end", "destroy"] as const)(
  "after the client's %s, the server closes its end too",
  async (method) => {
    const { server, socket } = connect();
    await turns();
    socket.resume()[method]();
    await turns();
    expect([server.group.members.size, socket.destroyed]).toEqual([0, true]);
  },
);

test("what is written after the server has gone is dropped", async () => {
  const { server, socket } = connect();
  server.close();
  socket.write(Buffer.alloc(100_000));
  await turns();
  expect([socket.writableLength, socket.errored]).toEqual([0, null]);
});
