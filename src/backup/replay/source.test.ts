// Tests how an S3 URL without a suffix is understood when it cannot be listed.

import { expect, test, vi } from "vitest";
import { MemoryStore } from "../../sim/recovery/memory-store.js";
import { openStore } from "../store/index.js";
import { httpError } from "../store/testkit.js";
import { isLocation } from "./source.js";

vi.mock("../store/open-store.js", async (original) => ({
  ...(await original<object>()),
  openStore: vi.fn(),
}));

function isLocationAfter(error: Error): Promise<boolean> {
  const store = new MemoryStore();
  vi.spyOn(store, "list").mockRejectedValue(error);
  vi.mocked(openStore).mockReturnValue(store);
  return isLocation("s3://bucket/prefix");
}

test.each([403, 501])("after HTTP %d, it is taken for a single file", async (status) => {
  expect(await isLocationAfter(httpError(status, "rejected"))).toBe(false);
});

test.each([429, 500, 503])(
  "HTTP %d is reported, so that the backups do not seem to be missing",
  async (status) => {
    await expect(isLocationAfter(httpError(status, "SlowDown"))).rejects.toThrow(
      "cannot list s3://bucket/prefix: SlowDown",
    );
  },
);

test("a listing without a response is reported too", async () => {
  const reset = Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });
  await expect(isLocationAfter(reset)).rejects.toThrow("cannot list s3://bucket/prefix: socket hang up");
});
