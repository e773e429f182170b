import { expect, onTestFinished, test, vi } from "vitest";
import { SILENT } from "#base";
import { DiskMetrics } from "./disk-metrics.js";

vi.mock("node:fs/promises", async (original) => ({
  ...(await original<object>()),
  statfs: async () => ({ blocks: 2000, bavail: 1000, bsize: 1 << 20, frsize: 4096, files: 0, ffree: 0 }),
}));

test("the sizes of virtiofs are counted in fragments, not in its preferred transfer size", async () => {
  const metrics = new DiskMetrics({ data: "/data" }, { hasLostFiles: async () => false }, SILENT);
  onTestFinished(() => metrics.close());
  metrics.start();
  const samples = (name: string) => metrics.rows.gauges?.find((row) => row[0] === name)?.[2]();
  const labels = { directory: "data" };
  await expect
    .poll(() => samples("etcd_disk_bytes"), { timeout: 5000 })
    .toEqual([{ labels, value: 8_192_000 }]);
  expect(samples("etcd_disk_bytes_free")).toEqual([{ labels, value: 4_096_000 }]);
});
