// Tests calls and stream messages that wait until this member has caught up with the log.

import { expect, test } from "vitest";
import { utf8, utf8Text, WireError } from "#base";
import { ErrTimeout } from "#proto";
import type { CallObserver } from "#rpc";
import { LATE_BYTES_MAX, LATE_MESSAGES_PER_TURN } from "../limits.js";
import { LateCall } from "./late-call.js";

const received: string[] = [];
const call = {
  cancelled: false,
  fail: (code: number, text: string) => void received.push(`failed with ${code}: ${text}`),
};
const observer: CallObserver = {
  onMessage: (message) => void received.push(utf8Text(message)),
  onHalfClose: () => void received.push("half-closed"),
  onCancel: () => void received.push("cancelled"),
  onDrain: () => void received.push("drained"),
};

const NO_LAG = { neededIndex: () => 0, isAwaited: () => false, wait: () => {} };

function lateCall(begin: () => CallObserver): LateCall {
  return new LateCall(call, begin, NO_LAG, "permissions");
}

function take(): string[] {
  return received.splice(0);
}

test("starts once the member has caught up, with everything that its client has sent", () => {
  const late = lateCall(() => observer);
  const reused = utf8("a");
  late.onMessage(reused);
  reused[0] = 0;
  late.onHalfClose();
  expect(take()).toEqual([]);
  late.onReady();
  late.onMessage(utf8("b"));
  late.onCancel();
  expect(take()).toEqual(["a", "half-closed", "b", "cancelled"]);
});

test("does not start if its client has gone, or if the member cannot catch up", () => {
  const gone = lateCall(() => observer);
  gone.onMessage(utf8("a"));
  gone.onCancel();
  gone.onReady();
  expect(take()).toEqual([]);
  lateCall(() => observer).onFailed(ErrTimeout);
  expect(take()).toEqual([`failed with 14: ${ErrTimeout.message}`]);
});

test("buffers a bounded size of messages, and an invalid one fails only this call", () => {
  const flooding = lateCall(() => observer);
  for (let i = 0; i < 20; i++) flooding.onMessage(new Uint8Array(LATE_BYTES_MAX / 16));
  expect(flooding.backlogBytes).toBe(0);
  expect(take()).toEqual(["failed with 2: etcdserver: too many requests"]);
  const broken = lateCall(() => {
    throw new WireError("no message");
  });
  broken.onReady();
  expect(take()).toEqual(["failed with 13: no message"]);
});

test("releases the resources of a call whose client has sent an invalid message", () => {
  const onMessage = (): void => {
    throw new WireError("no message");
  };
  const late = lateCall(() => ({ ...observer, onMessage }));
  late.onMessage(utf8("x"));
  late.onReady();
  expect(take()).toEqual(["failed with 13: no message", "cancelled"]);
});

test("keeps the 20,000 watches of a client that reconnects, and creates them in turns", () => {
  const turns: (() => void)[] = [];
  const scheduled = { ...call, inTurn: (work: () => void) => void turns.push(work) };
  const late = new LateCall(scheduled, () => observer, NO_LAG, "permissions");
  const sent = Array.from({ length: 20_000 }, (_, i) => `/services/${i}`);
  for (const text of sent) late.onMessage(utf8(text));
  late.onReady();
  turns.shift()!();
  expect(received).toHaveLength(LATE_MESSAGES_PER_TURN);
  late.onMessage(utf8("later"));
  late.onHalfClose();
  for (const turn of turns) turn();
  expect(take()).toEqual([...sent, "later", "half-closed"]);
});

test("each message waits for what the leader lacked when it arrived", () => {
  let [applied, needed, awaited] = [0, 0, 0];
  const lag = {
    neededIndex: () => needed,
    isAwaited: (index: number) => index > applied,
    wait: (index: number) => (awaited = index),
  };
  const late = new LateCall(call, () => observer, lag, "permissions");
  late.proceed();
  for (needed of [0, 5, 7]) late.onMessage(utf8(`needs ${needed}`));
  expect(take()).toEqual(["needs 0"]);
  for (applied of [5, 7]) {
    expect(awaited).toBe(applied);
    late.onReady();
    expect(take()).toEqual([`needs ${applied}`]);
  }
});
