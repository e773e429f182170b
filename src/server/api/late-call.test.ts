// Tests calls whose token this member cannot verify until it has caught up with the log.

import { expect, test } from "vitest";
import { utf8, utf8Text, WireError } from "#base";
import { ErrTimeout } from "#proto";
import type { CallObserver } from "#rpc";
import { LATE_MESSAGES_MAX } from "../limits.js";
import { LateCall } from "./admission.js";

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

function take(): string[] {
  return received.splice(0);
}

test("starts once the member has caught up, with everything that its client has sent", () => {
  const late = new LateCall(call, () => observer);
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
  const gone = new LateCall(call, () => observer);
  gone.onMessage(utf8("a"));
  gone.onCancel();
  gone.onReady();
  expect(take()).toEqual([]);
  new LateCall(call, () => observer).onFailed(ErrTimeout);
  expect(take()).toEqual([`failed with 14: ${ErrTimeout.message}`]);
});

test("buffers a bounded number of messages, and an invalid one fails only this call", () => {
  const flooding = new LateCall(call, () => observer);
  for (let i = 0; i <= LATE_MESSAGES_MAX; i++) flooding.onMessage(utf8("x"));
  expect(take()).toEqual(["failed with 2: etcdserver: too many requests"]);
  const broken = new LateCall(call, () => {
    throw new WireError("no message");
  });
  broken.onReady();
  expect(take()).toEqual(["failed with 13: no message"]);
});

test("releases the resources of a call whose client has sent an invalid message", () => {
  const onMessage = (): void => {
    throw new WireError("no message");
  };
  const late = new LateCall(call, () => ({ ...observer, onMessage }));
  late.onMessage(utf8("x"));
  late.onReady();
  expect(take()).toEqual(["failed with 13: no message", "cancelled"]);
});
