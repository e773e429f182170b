// Exports the space and the inodes of the file systems that hold the data directory and the WAL, and whether the
// member's files are still there. A file system without free inodes reports "no space left on device" although
// `df -h` shows free space, so the diagnosis needs them to name the cause.
//
// statfs can block on a broken disk. It therefore runs in the background, and a scrape returns the last
// result.

import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { resolve } from "node:path";
import { errorText, type Logger } from "#base";
import { dataDirOf, type EtcdConfig } from "#config";
import type { MetricRows } from "#server";
import { diskSpace } from "#storage";

const INTERVAL_MS = 2000;

interface FileSystem extends StatsFs {
  readonly directory: string;
}

/** A member's directories, by the value of their `directory` label. */
export function directoriesOf(config: EtcdConfig): Record<string, string> {
  const data = resolve(dataDirOf(config));
  return config.walDir === "" ? { data } : { data, wal: resolve(config.walDir) };
}

export class DiskMetrics {
  private latest: readonly FileSystem[] = [];
  private hasLostFiles = false;
  private timer: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(
    private readonly paths: Readonly<Record<string, string>>,
    private readonly check: { hasLostFiles(): Promise<boolean> },
    private readonly logger: Logger,
  ) {}

  get rows(): MetricRows {
    // A file system that has no fixed number of inodes, such as btrfs, or no fixed size, reports a total of zero.
    const samples = (total: "blocks" | "files", figure: (one: StatsFs) => number) => () =>
      this.latest
        .filter((one) => one[total] > 0)
        .map((one) => ({ labels: { directory: one.directory }, value: figure(one) }));
    const where = "of the file system that holds this directory.";
    return {
      gauges: [
        ["etcd_disk_bytes", `Size ${where}`, samples("blocks", (one) => diskSpace(one).totalBytes)],
        ["etcd_disk_bytes_free", `Free space ${where}`, samples("blocks", (one) => diskSpace(one).freeBytes)],
        ["etcd_disk_inodes", `Inodes ${where}`, samples("files", (one) => one.files)],
        ["etcd_disk_inodes_free", `Free inodes ${where}`, samples("files", (one) => one.ffree)],
        [
          "etcd_disk_files_lost",
          "1 if files that the member needs were deleted, moved, replaced or made read-only.",
          () =>
            this.latest.length === 0 && !this.hasLostFiles
              ? []
              : [{ labels: {}, value: Number(this.hasLostFiles) }],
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
    if (this.isClosed) return;
    this.hasLostFiles = await this.check.hasLostFiles();
    if (!this.isClosed) this.timer = setTimeout(() => void this.poll(), INTERVAL_MS).unref();
  }

  private async measure(directory: string): Promise<FileSystem[]> {
    const path = this.paths[directory];
    try {
      return [{ ...(await statfs(path)), directory }];
    } catch (error) {
      this.logger.debug("failed to measure the file system", { path, error: errorText(error) });
      return [];
    }
  }
}
