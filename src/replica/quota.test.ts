import { expect, test } from "vitest";
import { DEFAULT_QUOTA_BYTES } from "#config";
import { Quota } from "./quota.js";

// As etcd 3.7 reports it. Alerts divide by this figure, so a quota that is off must not be 0.
test.each([
  ["the default", 0, DEFAULT_QUOTA_BYTES],
  ["a quota", 1000, 1000],
  ["none", -1, -1],
])("reports %s", (_, configured, reported) => {
  const quota = new Quota(configured, { sizeOnDisk: () => 2000, sizeInUse: () => 2000 });
  expect(quota.reported).toBe(reported);
});

test("each threshold lies exactly at its share of the quota", () => {
  const at = (size: number): Quota => new Quota(1000, { sizeOnDisk: () => size, sizeInUse: () => size });
  expect([at(800).hasRoom, at(801).hasRoom]).toEqual([true, false]);
  expect([at(400).isHalfUsedWith(99), at(400).isHalfUsedWith(100)]).toEqual([false, true]);
  expect([at(900).exceededBy(100), at(900).exceededBy(101)]).toEqual([false, true]);
  expect(at(2000).exceededBy(0)).toBe(false);
});

test("a negative quota is never exceeded, and 0 stands for the default", () => {
  const isExceeded = (configured: number) =>
    new Quota(configured, {
      sizeOnDisk: () => DEFAULT_QUOTA_BYTES,
      sizeInUse: () => DEFAULT_QUOTA_BYTES,
    }).exceededBy(1);
  expect([isExceeded(-1), isExceeded(0)]).toEqual([false, true]);
});
