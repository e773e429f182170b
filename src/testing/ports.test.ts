// Checks that two allocators, as in two test processes, never return the same port.

import { expect, test, vi } from "vitest";
import { freePort } from "./ports.js";

test("allocators that start at the same block return different ports, also to concurrent callers", async () => {
  const other = await vi.importActual<typeof import("./ports.js")>("./ports.js?other");
  expect(other.freePort).not.toBe(freePort);
  const ports = await Promise.all(Array.from({ length: 120 }, () => [freePort(), other.freePort()]).flat());
  expect(new Set(ports).size).toBe(240);
});
