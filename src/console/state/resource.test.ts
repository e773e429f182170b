import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { ApiError } from "./errors.js";
import { noteUserAction, turn } from "./pace.js";
import { epoch, isHidden, Resource, writes } from "./resource.js";

// The budget outlives a test, so all tests share one clock.
beforeAll(() => void vi.useFakeTimers());
afterAll(() => void vi.useRealTimers());
afterEach(() => {
  isHidden.value = false;
});

const pass = (ms = 0) => vi.advanceTimersByTimeAsync(ms);

function started(load, refresh) {
  const resource = new Resource(load, refresh);
  onTestFinished(resource.start());
  return resource;
}

test("an outage marks the value as old until a retry succeeds, and a denial removes it", async () => {
  const [outage, denial] = [new ApiError("connection", ""), new ApiError("denied", "")];
  const load = vi
    .fn()
    .mockResolvedValueOnce(1)
    .mockRejectedValueOnce(outage)
    .mockResolvedValueOnce(2)
    .mockRejectedValue(denial);
  const { state } = started(load, 60_000);
  await pass(60_000);
  expect(state.value).toEqual({ value: 1, error: outage });
  await pass(2000);
  expect(state.value).toEqual({ value: 2 });
  await pass(60_000);
  expect(state.value).toEqual({ error: denial });
});

test.each([
  ["once", [1, 1, 1]],
  ["watch", [1, 2, 3]],
  [60_000, [2, 3, 4]],
])("refresh %s: the loads after a write, a new epoch, and a return to the tab", async (refresh, expected) => {
  const load = vi.fn().mockResolvedValue(1);
  started(load, refresh);
  const hide = async () => {
    isHidden.value = true;
    await pass(600_000);
    isHidden.value = false;
  };
  const counts = [];
  for (const event of [() => writes.value++, () => epoch.value++, hide]) {
    await event();
    await pass();
    counts.push(load.mock.calls.length);
  }
  expect(counts).toEqual(expected);
});

test("a response that arrives after a reload does not replace the newer one", async () => {
  let respond = (_value: string) => {};
  const slow = new Promise((resolve) => (respond = resolve));
  const resource = started(vi.fn().mockReturnValueOnce(slow).mockResolvedValue("new"), 60_000);
  const seen = [];
  onTestFinished(resource.state.subscribe(({ value }) => void seen.push(value)));
  resource.reload();
  respond("old");
  await pass();
  expect(seen).toEqual([undefined, "new"]);
});

/** A load of `size` requests, each of which calls `send`. */
const requesting =
  (size, send) =>
  async ({ signal }) => {
    for (let i = 0; i < size && !signal.aborted; i++) await turn(signal).then(() => signal.aborted || send());
  };

test("only a load that follows an action of the user is not paced, even if resources are created again", async () => {
  const send = vi.fn();
  noteUserAction();
  started(requesting(200, send), "once");
  await pass();
  expect(send).toHaveBeenCalledTimes(200);
  await pass(10_000);
  send.mockClear();
  for (let i = 0; i < 10; i++) {
    const resource = started(requesting(200, send), 100);
    await pass(5000);
    resource.reload();
    await pass(5000);
  }
  expect(send.mock.calls.length).toBeGreaterThan(350);
  expect(send.mock.calls.length).toBeLessThanOrEqual(410);
});

test("however many resources refresh, they send four requests a second together", async () => {
  const load = vi.fn();
  for (let i = 0; i < 15; i++) started(requesting(1, load), 100);
  await pass(20_000);
  load.mockClear();
  await pass(100_000);
  expect(load.mock.calls.length).toBeGreaterThan(350);
  expect(load.mock.calls.length).toBeLessThan(420);
});
