// Tests when the `etcd` command starts I/O threads.

import { expect, test } from "vitest";
import { usesIoThreads } from "./io-threads.js";

const GIB = 1024 ** 3;

test.each([
  [undefined, 4, GIB, true],
  [undefined, 3, 64 * GIB, false],
  [undefined, 64, GIB - 1, false],
  [true, 1, GIB / 4, true],
  [false, 64, 64 * GIB, false],
])("with the gate %s, %i cores and %i bytes: %s", (gate, cores, memoryBytes, uses) => {
  expect(usesIoThreads(gate, { cores, memoryBytes })).toBe(uses);
});
