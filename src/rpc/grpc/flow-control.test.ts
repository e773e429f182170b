// Tests the windows that a server grants and uses, frame by frame.

import { expect, onTestFinished, test } from "vitest";
import { ManualClock, until } from "#testing";
import {
  ACK,
  call,
  DATA,
  data,
  END_STREAM,
  type Frame,
  HEADERS,
  headers,
  message,
  PREFACE,
  RawClient,
  SETTINGS,
  settings,
  WINDOW_UPDATE,
} from "../../../test/compatibility/http2/raw-client.js";
import { BUDGETS } from "../budgets.js";
import { DEFAULT_WINDOW_BYTES, Setting } from "../http2/protocol.js";
import { dial } from "../net/dial.js";
import { RpcListener } from "../net/listener.js";
import { RpcServer } from "./server.js";

const MIB = 1024 * 1024;
const LARGE = message(Buffer.alloc(1_000_000));

/** Starts a server on which no time passes by itself. */
async function serve(waitingMib: number) {
  const clock = new ManualClock();
  const server = new RpcServer({ clock });
  server.group.memory.resize(4 * MIB, waitingMib * MIB);
  server.register("test.Service", "Echo", "unary", (rpc) => rpc.reply(Buffer.from("stored")));
  const listener = new RpcListener({ rpc: server, clock });
  await listener.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => {
    server.close();
    return listener.close();
  });
  return { clock, group: server.group, address: { host: "127.0.0.1", port: listener.port } };
}

/** A sender that keeps to its windows. */
class Windows {
  responses = 0;
  private initial: number = DEFAULT_WINDOW_BYTES;
  private readonly granted = new Map([[0, DEFAULT_WINDOW_BYTES]]);

  constructor(private readonly client: RawClient) {
    client.send(PREFACE, settings());
  }

  of(stream: number): number {
    return (this.granted.get(stream) ?? 0) + (stream === 0 ? 0 : this.initial);
  }

  /** Reads frames until the condition holds, and calls `onSilence` whenever none comes. */
  async readUntil(isMet: () => boolean, onSilence = (): void => {}): Promise<void> {
    while (!isMet() && !this.client.closed) {
      if ((await this.client.until(() => true, 50)) === undefined) onSilence();
      for (const frame of this.client.frames.splice(0)) this.onFrame(frame);
    }
  }

  /** Sends large calls in turns. As in a proxy, a frame without a window stops all those behind it. */
  async burst(calls: number, onSilence?: () => void): Promise<void> {
    for (let at = 0; at < LARGE.length; at += 16_000) {
      const part = LARGE.subarray(at, at + 16_000);
      for (let stream = 1; stream < 2 * calls; stream += 2) {
        if (at === 0) this.client.send(headers(stream));
        await this.readUntil(() => Math.min(this.of(0), this.of(stream)) >= part.length, onSilence);
        for (const id of [0, stream]) this.add(id, -part.length);
        this.client.send(data(stream, part, at + part.length === LARGE.length ? END_STREAM : 0));
      }
    }
    await this.readUntil(() => this.responses === calls, onSilence);
  }

  private onFrame({ type, streamId, payload }: Frame): void {
    if (type === DATA) this.responses++;
    if (type === WINDOW_UPDATE) this.add(streamId, payload.readUInt32BE());
    for (let at = 0; type === SETTINGS && at < payload.length; at += 6)
      if (payload.readUInt16BE(at) === Setting.InitialWindowSize) this.initial = payload.readUInt32BE(at + 2);
  }

  private add(stream: number, bytes: number): void {
    this.granted.set(stream, (this.granted.get(stream) ?? 0) + bytes);
  }
}

test("a burst from a sender that blocks its streams together is read at once while memory is free", async () => {
  const sender = new Windows(await RawClient.connect((await serve(80)).address));
  await sender.burst(20);
  expect(sender.responses).toBe(20);
});

test("the same burst is served when it makes memory tight, and the windows are wide again afterwards", async () => {
  const { address, clock } = await serve(22);
  const sender = new Windows(await RawClient.connect(address));
  const windows = new Set<number>();
  const sweep = (): void => {
    windows.add(sender.of(99));
    clock.advance(BUDGETS.sweepMs);
  };
  await sender.burst(20, sweep);
  await sender.readUntil(() => sender.of(99) === BUDGETS.streamWindowBytes, sweep);
  expect([sender.responses, windows.has(BUDGETS.smallMessageBytes)]).toEqual([20, true]);
});

test("unfinished messages and idle connections take no window and no turn from another client", async () => {
  const { address, group } = await serve(8);
  for (let i = 0; i < 150; i++) {
    const other = await RawClient.open(address);
    if (i < 40) other.send(headers(1), data(1, LARGE.subarray(0, 16_000)));
  }
  await until(() => group.memory.announcedBytes > 40 * LARGE.length, "the first frames");
  const sender = new Windows(await RawClient.connect(address));
  await sender.readUntil(() => sender.of(0) > DEFAULT_WINDOW_BYTES);
  expect([sender.of(0), sender.of(1)]).toEqual([BUDGETS.connectionWindowBytes, BUDGETS.streamWindowBytes]);
  await sender.burst(1);
  expect(sender.responses).toBe(1);
});

test("a message of several windows arrives", async () => {
  const client = await dial({ address: (await serve(80)).address });
  onTestFinished(() => client.close());
  expect(await client.unary("/test.Service/Echo", new Uint8Array(3.5 * MIB))).toHaveLength(6);
});

test("SETTINGS are acknowledged before DATA uses the window that they open", async () => {
  const client = await RawClient.open((await serve(80)).address, [Setting.InitialWindowSize, 0]);
  client.send(call(1));
  await client.until(({ type }) => type === HEADERS);
  client.send(settings([Setting.InitialWindowSize, MIB]));
  client.frames.length = 0;
  await client.until(({ type }) => type === DATA);
  expect(client.frames.slice(0, 2)).toMatchObject([{ type: SETTINGS, flags: ACK }, { type: DATA }]);
});
