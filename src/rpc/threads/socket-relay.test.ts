// Tests a relay with the chunks and stalls that real sockets produce only by chance. io-threads.test.ts uses real ones.

import { Duplex } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { until } from "#testing";
import { BUDGETS } from "../budgets.js";
import { Channel, newChannelMemory } from "./channel.js";
import { Kind } from "./link.js";
import { SocketRelay } from "./socket-relay.js";

test("after the client's FIN, a socket that makes no progress is closed", async () => {
  const [one, other] = newChannelMemory();
  const kinds: Kind[] = [];
  new Channel([one, other], (kind) => void kinds.push(kind));
  const socket = Object.assign(new Duplex({ read() {}, write() {} }), { setTimeout: vi.fn() });
  const relay = new SocketRelay(new Channel([other, one], () => {}), 1, socket as never, "http/1.1");
  relay.open(0, undefined);
  relay.receive(Kind.Data, Buffer.from("response"), 0, 8);
  await until(() => kinds.length === 1);
  expect(socket.setTimeout).not.toHaveBeenCalled();
  socket.push(null);
  await until(() => kinds.length === 2);
  const [[ms, onTimeout]] = socket.setTimeout.mock.calls;
  expect(ms).toBe(BUDGETS.socketStallMs);
  onTimeout();
  await until(() => kinds.length === 3);
  expect(kinds).toEqual([Kind.Open, Kind.End, Kind.Closed]);
});

test("a chunk is freed at once, or by a collection if it shares its buffer", async () => {
  const gc = vi.fn();
  vi.stubGlobal("gc", gc);
  onTestFinished(() => void vi.unstubAllGlobals());
  const [one, other] = newChannelMemory();
  let received = 0;
  const socket = new Duplex({ read() {}, write() {} });
  const relay = new SocketRelay(new Channel([other, one], () => {}), 1, socket as never, "grpc");
  new Channel([one, other], (kind, _id, _bytes, start, end) => {
    if (kind !== Kind.Data) return;
    received += end - start;
    if (received % BUDGETS.threadCreditBytes === 0) relay.receive(Kind.Credit, Buffer.of(), 0, 0);
  });
  relay.open(0, undefined);
  const chunkBytes = BUDGETS.threadCreditBytes;
  const pass = async (next: () => Buffer): Promise<Buffer[]> => {
    const chunks = Array.from({ length: (2 * BUDGETS.threadGarbageBytes) / chunkBytes }, next);
    for (const chunk of chunks) {
      const expected = received + chunkBytes;
      socket.push(chunk);
      await until(() => received === expected);
    }
    return chunks;
  };

  const whole = await pass(() => Buffer.alloc(chunkBytes));
  expect(whole.filter(({ length }) => length > 0)).toEqual([]);
  expect(gc).not.toHaveBeenCalled();

  const parts = await pass(() => Buffer.alloc(2 * chunkBytes).subarray(chunkBytes));
  expect(parts.filter(({ length }) => length === 0)).toEqual([]);
  expect(gc.mock.calls).toEqual([[{ type: "minor" }], [{ type: "minor" }]]);
});
