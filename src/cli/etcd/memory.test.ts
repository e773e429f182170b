import { expect, onTestFinished, test, vi } from "vitest";
import { collectWhenIdle, effectiveLimit } from "./memory.js";

test("a member collects garbage once after each burst of load, and never during one", () => {
  vi.useFakeTimers({ toFake: ["setInterval"] });
  const cpuUsage = vi.spyOn(process, "cpuUsage");
  onTestFinished(() => {
    cpuUsage.mockRestore();
    vi.useRealTimers();
  });
  const collections: string[] = [];
  const run = (seconds: number, cpuShare: number): string[] => {
    cpuUsage.mockReturnValue({ user: cpuShare * 1e6, system: 0 });
    vi.advanceTimersByTime(seconds * 1000);
    return collections.splice(0);
  };
  collectWhenIdle((options) => collections.push(options?.type ?? "full"));
  for (let load = 0; load < 2; load++) {
    expect(run(30, 0.5)).toEqual([]);
    expect(run(30, 0.01)).toEqual(["minor", "full"]);
  }
});

test("a limit that equals the total memory counts, and a higher one does not", () => {
  expect([255, 256, 257].map((limit) => effectiveLimit(limit, 256))).toEqual([
    255,
    256,
    Number.POSITIVE_INFINITY,
  ]);
});
