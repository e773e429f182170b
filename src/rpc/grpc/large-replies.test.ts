// Tests responses that are larger than any buffer. A client that keeps reading gets all of it. A client that
// has stopped reading is disconnected when the server buffers too much.

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ManualClock } from "#testing";
import {
  data,
  END_STREAM,
  headers,
  message,
  RawClient,
  requestFields,
} from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { dial } from "../net/dial.js";
import { RpcListener } from "../net/listener.js";
import { streamOn } from "../testing/message-stream.js";
import type { ClientConnection } from "./client-connection.js";
import { RpcServer } from "./server.js";
import type { CallObserver, ServerCall } from "./server-call.js";

const MIB = 1024 * 1024;
const BODY = new Uint8Array(2 * MIB).fill(7);

// The same rules on a smaller scale, so that the test moves fewer bytes.
vi.mock("../budgets.js", async (original) => {
  const budgets = await original<typeof import("../budgets.js")>();
  return { ...budgets, BUDGETS: { ...budgets.BUDGETS, queuedBytesTotal: 16 * 1024 * 1024 } };
});

let clock: ManualClock;
let server: RpcServer;
let listener: RpcListener;
let connection: ClientConnection;
/** Memory of responses that their clients have. */
const buffers: Uint8Array[] = [];
/** The most that the server held at a time, as far as the handlers saw. */
let heldMax = 0;

/** Answers with `length` bytes, each the low byte of its offset, written in pieces. */
class Pieces implements CallObserver {
  private readonly piece = new Uint8Array(100_000);
  private at = 0;

  constructor(
    private readonly call: ServerCall,
    private readonly length: number,
  ) {
    call.observer = this;
    call.beginReply(length);
    this.onDrain();
  }

  onMessage(): void {}
  onHalfClose(): void {}
  onCancel(): void {}

  onDrain(): void {
    while (this.at < this.length) {
      const size = Math.min(this.piece.length, this.length - this.at);
      for (let i = 0; i < size; i++) this.piece[i] = this.at + i;
      this.at += size;
      const hasRoom = this.call.writePiece(this.piece, 0, size);
      this.piece.fill(0xee, 0, 100);
      heldMax = Math.max(heldMax, server.group.queuedBytes);
      if (!hasRoom) return;
    }
  }
}

beforeEach(async () => {
  clock = new ManualClock();
  server = new RpcServer({ clock });
  server.register("t.S", "Pieces", "unary", (call, message) => {
    new Pieces(call, Buffer.from(message).readUInt32BE(0));
  });
  server.register("t.S", "Lent", "unary", (call, message) => {
    const lent = buffers.pop() ?? new Uint8Array(5 * MIB);
    const mark = message[0];
    lent.fill(mark);
    call.replyLent(lent, () => {
      // The next response is built in the same memory.
      expect(lent.at(-1)).toBe(mark);
      buffers.push(lent.fill(0xee));
    });
  });
  server.register("t.S", "Hoard", "serverStream", (call, message) => {
    // Does not wait when `send` asks it to. The bytes are shared, so that the test needs no memory for them.
    for (let i = 0; i < message.length; i++) call.sendWithBody(BODY, 0, 1, BODY);
    call.end();
    return undefined;
  });
  listener = new RpcListener({ rpc: server, clock });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  connection = await dial({
    address: { host: "127.0.0.1", port: listener.port },
    maxReceiveBytes: 1024 * MIB,
  });
  heldMax = 0;
});

afterEach(async () => {
  connection.close();
  server.close();
  await listener.close();
});

function lengthOf(bytes: number): Buffer {
  const message = Buffer.alloc(4);
  message.writeUInt32BE(bytes);
  return message;
}

test("a client that keeps reading receives more than the server may buffer", async () => {
  const messages = Math.ceil(BUDGETS.queuedBytesTotal / BODY.length) + 4;
  const stream = streamOn(connection, "/t.S/Hoard");
  await stream.send(Buffer.alloc(messages));
  stream.end();
  let received = 0;
  for await (const message of stream) {
    expect(message.length).toBe(BODY.length + 1);
    received++;
    if (received % 4 === 0) clock.advance(1_000);
  }
  expect(received).toBe(messages);
  expect(server.group.counters.cuts.size).toBe(0);
});

test("when the server buffers too much, only the client that has stopped reading is disconnected", async () => {
  const idle = await RawClient.open({ host: "127.0.0.1", port: listener.port }, [4, 0]);
  const messages = Buffer.alloc(Math.ceil(BUDGETS.queuedBytesTotal / BODY.length) + 1);
  const stream = streamOn(connection, "/t.S/Hoard");
  await stream.send(messages.subarray(0, 2));
  stream.end();
  idle.send(headers(1, requestFields("/t.S/Hoard")), data(1, message(messages), END_STREAM));
  await expect.poll(() => server.group.queuedBytes).toBeGreaterThan(BUDGETS.queuedBytesTotal);
  for (let second = 0; second * 1_000 <= BUDGETS.unreadMs + BUDGETS.sweepMs; second++) clock.advance(1_000);
  await expect.poll(() => server.group.counters.cuts.get("queued-bytes")).toBe(1);
  expect(await idle.untilClosed()).toBe(true);
  let received = 0;
  for await (const _ of stream) received++;
  expect(received).toBe(2);
});

test("a chunked response arrives complete, and the server buffers little of it", async () => {
  for (const length of [0, 1, 99_999, 100_001, 20 * MIB]) {
    const reply = await connection.unary("/t.S/Pieces", lengthOf(length));
    expect(reply.length).toBe(length);
    for (let at = 0; at < length; at += 9_973) if (reply[at] !== (at & 0xff)) expect(at).toBe("right");
  }
  expect(heldMax).toBeLessThan(MIB);
});

test("chunked responses on one connection take turns", async () => {
  const lengths = Array.from({ length: 20 }, (_, i) => i * 100_000);
  const replies = await Promise.all(
    lengths.map((length) => connection.unary("/t.S/Pieces", lengthOf(length))),
  );
  for (const [i, reply] of replies.entries()) {
    expect(reply.length).toBe(lengths[i]);
    for (let at = 0; at < reply.length; at += 997) if (reply[at] !== (at & 0xff)) expect(at).toBe("right");
  }
});

test("a response in a borrowed buffer arrives complete, and the buffer is returned", async () => {
  for (let round = 0; round < 5; round++) {
    const marks = [1, 2, 3, 4].map((n) => n + 10 * round);
    const responses = await Promise.all(marks.map((mark) => connection.unary("/t.S/Lent", Buffer.of(mark))));
    responses.forEach((response, i) => {
      expect(Buffer.alloc(5 * MIB, marks[i]).equals(response)).toBe(true);
    });
    expect(buffers.length).toBeGreaterThan(0);
  }
  expect(buffers.length).toBeLessThanOrEqual(4);
});
