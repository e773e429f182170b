import { expect, test } from "vitest";
import { CrowdGuard } from "./crowd-guard.js";

const MIB = 1024 * 1024;

/** Returns how many connections are closed at each of these uses, in MiB of 256. */
function closedAt(size: number, uses: number[], garbage = 0): number[] {
  let used = 0;
  const limit = { bytes: 256 * MIB, anonymous: () => used * MIB, collect: () => (used -= garbage) };
  const shed = (bytes: number, _streams: number, _spared: number, each = 1) => bytes / each;
  const guard = new CrowdGuard(limit, { members: { size }, shed });
  return uses.map((mib) => {
    used = mib;
    return guard.check();
  });
}

test("closes connections close to the limit, and again after that has helped", () => {
  expect(closedAt(1000, [215, 224, 200, 224])).toEqual([0, 256, 0, 256]);
});

test("closes no more connections if that has not helped, until the use grows", () => {
  expect(closedAt(1000, [224, 224, 220, 228, 232])).toEqual([256, 0, 0, 0, 320]);
});

test("closes no connection if there are few, or if a collection is enough", () => {
  expect(closedAt(20, [240])).toEqual([0]);
  expect(closedAt(1000, [240], 40)).toEqual([0]);
});
