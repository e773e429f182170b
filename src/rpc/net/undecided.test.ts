// Tests the timeout for clients that connect and then send nothing, or never finish their handshake.

import { connect, type Socket } from "node:net";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ManualClock, turns } from "#testing";
import { Authority, type Identity } from "../../../test/e2e/client/certificates.js";
import { BUDGETS } from "../budgets.js";
import { RpcServer } from "../grpc/server.js";
import { TlsRules } from "../tls/tls.js";
import { dial } from "./dial.js";
import { RpcListener } from "./listener.js";

vi.mock("../budgets.js", async (original) => {
  const budgets = await original<typeof import("../budgets.js")>();
  return { ...budgets, BUDGETS: { ...budgets.BUDGETS, undecidedConnections: 100 } };
});

/** The first bytes of a ClientHello of 512 bytes. */
const HELLO = Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]);

let clock: ManualClock;
let server: RpcServer;
let listener: RpcListener;
let identity: Identity;
let ca: string;
const sockets: Socket[] = [];

beforeEach(async () => {
  const authority = await Authority.create();
  ca = authority.cert;
  identity = await authority.issue({ ips: ["127.0.0.1"] });
  clock = new ManualClock();
  server = new RpcServer({ clock });
  server.register("t.S", "Echo", "unary", (call, message) => call.reply(message));
  const tls = new TlsRules({ cert: Buffer.from(identity.cert), key: Buffer.from(identity.key) });
  listener = new RpcListener({ rpc: server, tls, clock });
  await listener.listen({ host: "127.0.0.1", port: 0 });
});

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  server.close();
  await listener.close();
});

/** Connects and sends `bytes`. */
async function stall(count: number, bytes: Buffer): Promise<Socket[]> {
  const stalled = await Promise.all(
    Array.from({ length: count }, async () => {
      const socket = connect(listener.port, "127.0.0.1");
      socket.on("error", () => {});
      socket.resume();
      await new Promise((resolve) => socket.once("connect", resolve));
      if (bytes.length > 0) socket.write(bytes);
      return socket;
    }),
  );
  sockets.push(...stalled);
  return stalled;
}

async function echo(): Promise<string> {
  const connection = await dial({ address: { host: "127.0.0.1", port: listener.port }, tls: { ca } });
  try {
    return Buffer.from(await connection.unary("/t.S/Echo", Buffer.from("hello"))).toString();
  } finally {
    connection.close();
  }
}

test.each([
  ["silent clients", Buffer.alloc(0)],
  ["handshakes that are never finished", HELLO],
])("%s time out, and other clients are served", async (_, bytes) => {
  const stalled = await stall(50, bytes);
  expect(await echo()).toBe("hello");
  await turns();
  expect(stalled.every((socket) => !socket.destroyed)).toBe(true);
  clock.advance(BUDGETS.handshakeMs);
  await expect.poll(() => stalled.every((socket) => socket.destroyed)).toBe(true);
});

test("after a pause of this process, the waiting requests are served first", async () => {
  const [socket] = await stall(1, Buffer.alloc(0));
  clock.standStill(10 * BUDGETS.handshakeMs);
  const closed = new Promise((resolve) => socket.once("close", resolve));
  socket.write("GET / HTTP/1.1\r\n\r\n");
  const response = await new Promise((resolve) => socket.once("data", resolve));
  expect(String(response)).toContain("HTTP request to an HTTPS server");
  await closed;
});

test.each([
  ["silent clients", Buffer.alloc(0)],
  ["unfinished handshakes", HELLO],
])("with too many %s, the oldest are dropped", async (_, bytes) => {
  const first = await stall(100, bytes);
  const next = await stall(30, bytes);
  expect(await echo()).toBe("hello");
  await expect.poll(() => first.filter((socket) => socket.destroyed).length).toBeGreaterThanOrEqual(30);
  expect(next.filter((socket) => socket.destroyed)).toEqual([]);
});

test("a connection whose protocol is known is not dropped with the undecided ones", async () => {
  const connection = await dial({ address: { host: "127.0.0.1", port: listener.port }, tls: { ca } });
  await connection.unary("/t.S/Echo", Buffer.alloc(1));
  await stall(130, Buffer.alloc(0));
  clock.advance(BUDGETS.handshakeMs);
  expect(await connection.unary("/t.S/Echo", Buffer.from("x"))).toHaveLength(1);
  connection.close();
});
