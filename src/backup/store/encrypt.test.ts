// Tests the requests to the thread that encrypts, and when that thread is shared, replaced and ended.

import { text } from "node:stream/consumers";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { BACKGROUND_CLOCK } from "#base";
import { WorkerHost } from "#storage";
import { ManualClock } from "#testing";
import { type EncryptRequest, encrypt } from "./encrypt.js";

const IDLE_MS = 60_000;
const clock = new ManualClock();

beforeEach(() => {
  const { clearTimer } = BACKGROUND_CLOCK;
  vi.spyOn(BACKGROUND_CLOCK, "setTimer").mockImplementation((ms, callback) => clock.setTimer(ms, callback));
  vi.spyOn(BACKGROUND_CLOCK, "clearTimer").mockImplementation((timer) => {
    clock.clearTimer(timer);
    clearTimer(timer); // Another test file may have left the thread with a real timer.
  });
});
afterEach(() => {
  clock.advance(IDLE_MS);
  vi.restoreAllMocks();
});

/** Makes every thread respond with the kind of the request. `threads` counts those that were asked. */
function fakeThreads() {
  const request = vi
    .spyOn(WorkerHost.prototype, "request")
    .mockImplementation(async (kind) => [Buffer.from(`${kind} `)]);
  const terminate = vi.spyOn(WorkerHost.prototype, "terminate");
  return { request, terminate, threads: () => new Set(request.mock.contexts).size };
}

const encrypted = (): AsyncGenerator<Uint8Array, void> => encrypt([Uint8Array.of(7)], ["key"]);

test("a stream yields what the thread has produced, and is released there afterwards", async () => {
  const { request } = fakeThreads();
  expect(await text(encrypted())).toBe("start write end ");
  const { stream } = request.mock.calls[0][1] as EncryptRequest;
  expect(request.mock.calls).toEqual([
    ["start", { stream, recipients: ["key"] }],
    ["write", { stream, chunk: Uint8Array.of(7) }],
    ["end", { stream }],
    ["cancel", { stream }],
  ]);
});

test("streams share a thread, which ends a minute after the last of them", async () => {
  const { terminate, threads } = fakeThreads();
  await text(encrypted());
  const open = encrypted();
  await open.next();
  await text(encrypted());
  clock.advance(IDLE_MS);
  await open.return();
  clock.advance(IDLE_MS - 1);
  expect([threads(), terminate.mock.calls.length]).toEqual([1, 0]);
  clock.advance(1);
  await text(encrypted());
  expect([threads(), terminate.mock.calls.length]).toEqual([2, 1]);
});

test("a thread that fails is replaced, and its end does not affect its successor", async () => {
  const { request, threads } = fakeThreads();
  request.mockRejectedValueOnce(new Error("it died")).mockRejectedValueOnce(new Error("it is gone"));
  await expect(text(encrypted())).rejects.toThrow("it died");
  for (let i = 0; i < 3; i++) {
    await text(encrypted());
    clock.advance(IDLE_MS / 2);
  }
  expect(threads()).toBe(2);
});
