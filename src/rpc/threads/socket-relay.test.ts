// Tests what a relay does about a socket that never completes a write. io-threads.test.ts tests it with real sockets.

import { Duplex } from "node:stream";
import { expect, test, vi } from "vitest";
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
