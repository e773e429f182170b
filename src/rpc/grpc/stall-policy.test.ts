// Tests when a client counts as not reading its responses, and when that closes its connection.

import { expect, test } from "vitest";
import { cutLine, scriptedServer } from "../testing/scripted-connections.js";

const MIB = 2 ** 20;

test.each([
  ["4 MiB of unary responses", 4 * MIB, 0, 0, false],
  ["more than that", 4 * MIB + 1, 0, 0, true],
  ["as much that belongs to streams", 4 * MIB + 1, 1, 512 * MIB, false],
  ["the same while the server has queued too much", 4 * MIB + 1, 1, 512 * MIB + 1, true],
])(
  "whether a client has much unread, with %s",
  async (_what, queuedBytes, pacedBytes, totalBytes, isMuch) => {
    const { connection } = await scriptedServer();
    Object.assign(connection.sender, { queuedBytes, pacedBytes });
    connection.group.queuedBytes = totalBytes;
    expect(connection.stalls.hasMuchUnread).toBe(isMuch);
  },
);

test.each([
  ["is closed after 20 s if it holds memory that is tight", {}, true],
  ["is closed also if that memory is of both classes", { servingBytes: 10 }, true],
  ["stays while memory is not tight", { limit: MIB }, false],
  ["stays if it holds no memory", { waitingBytes: 0 }, false],
  ["stays if its responses are small", { queuedBytes: MIB }, false],
  ["stays if it does read a little", { bytesPerSecond: 1 }, false],
])("a client that does not read %s", async (_what, changes, isCut) => {
  const usual = { queuedBytes: 5 * MIB, servingBytes: 0, waitingBytes: 10, limit: -1, bytesPerSecond: 0 };
  const { bytesPerSecond, limit, queuedBytes, servingBytes, waitingBytes } = { ...usual, ...changes };
  const { clock, connection, log } = await scriptedServer();
  connection.sender.queuedBytes = queuedBytes;
  connection.memory.serving.add(servingBytes);
  connection.memory.waiting.add(waitingBytes);
  connection.group.memory.resize(MIB, limit);
  for (let second = 0; second <= 20; second++) {
    expect(log).toEqual([]);
    connection.sender.bytesSent += bytesPerSecond;
    clock.advance(1000);
  }
  expect(log).toEqual(isCut ? [cutLine("socket-stalled", "the peer holds memory that others wait for")] : []);
});

test.each([
  [100, false],
  [99, true],
])(
  "a client that reads %i of its 6,000 queued bytes per second may be shed after 5 s: %s",
  async (rate, isUnread) => {
    const { clock, connection } = await scriptedServer();
    connection.sender.queuedBytes = 6000;
    for (let second = 0; second <= 5; second++) {
      expect(connection.unread).toBe(false);
      connection.sender.bytesSent += rate;
      clock.advance(1000);
    }
    expect(connection.unread).toBe(isUnread);
  },
);
