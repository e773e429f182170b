// Exports the inodes of the file systems that hold the data directory and the WAL. A file system without free
// inodes reports "no space left on device" although `df -h` shows free space, so the diagnosis needs them to
// name the cause.
//
// statfs can block on a broken disk. It therefore runs in the background, and a scrape returns the last
// result.

import { statfs } from "node:fs/promises";
import { resolve } from "node:path";
import { errorText, type Logger } from "#base";
import { dataDirOf, type EtcdConfig } from "#config";
import type { MetricRows } from "#server";

const INTERVAL_MS = 2000;

interface Inodes {
  readonly directory: string;
  readonly total: number;
  readonly free: number;
}

/** A member's directories, by the value of their `directory` label. */
export function directoriesOf(config: EtcdConfig): Record<string, string> {
  const data = resolve(dataDirOf(config));
  return config.walDir === "" ? { data } : { data, wal: resolve(config.walDir) };
}

export class InodeMetrics {
  private latest: readonly Inodes[] = [];
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(
    private readonly paths: Readonly<Record<string, string>>,
    private readonly logger: Logger,
  ) {}

  get rows(): MetricRows {
    const samples = (field: "total" | "free") => () =>
      this.latest.map((one) => ({ labels: { directory: one.directory }, value: one[field] }));
    return {
      gauges: [
        ["etcd_disk_inodes", "Inodes of the file system that holds this directory.", samples("total")],
        [
          "etcd_disk_inodes_free",
          "Free inodes of the file system that holds this directory.",
          samples("free"),
        ],
      ],
    };
  }

  start(): void {
    if (Object.keys(this.paths).length > 0) void this.poll();
  }

  close(): void {
    this.isClosed = true;
    clearTimeout(this.timer);
  }

  private async poll(): Promise<void> {
    const all = await Promise.all(Object.keys(this.paths).map((directory) => this.measure(directory)));
    this.latest = all.flat();
    if (!this.isClosed) this.timer = setTimeout(() => void this.poll(), INTERVAL_MS).unref();
  }

  private async measure(directory: string): Promise<Inodes[]> {
    const path = this.paths[directory];
    try {
      const { files: total, ffree: free } = await statfs(path);
      // File systems without a fixed number of inodes, such as btrfs, report zero for both.
      return total > 0 ? [{ directory, total, free }] : [];
    } catch (error) {
      this.logger.debug("failed to count free inodes", { path, error: errorText(error) });
      return [];
    }
  }
}
