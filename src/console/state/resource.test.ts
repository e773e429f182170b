import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { ApiError } from "./errors.js";
import { spend } from "./pace.js";
import { epoch, isHidden, Resource, writes } from "./resource.js";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  isHidden.value = false;
  vi.useRealTimers();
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

test("however many resources refresh, they send four requests a second together", async () => {
  const load = vi.fn(async () => spend());
  for (let i = 0; i < 15; i++) started(load, 100);
  await pass(20_000);
  load.mockClear();
  await pass(100_000);
  expect(load.mock.calls.length).toBeGreaterThan(350);
  expect(load.mock.calls.length).toBeLessThan(420);
});
