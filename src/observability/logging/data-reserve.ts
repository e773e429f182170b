// Keeps the audit log from filling a file system that it shares with the member's data, which would stop the
// cluster's writes. The log pauses while the free space is below a reserve.

import { stat, statfs } from "node:fs/promises";
import { dirname } from "node:path";

/** The reserve is a tenth of the file system, but no more than this. */
const RESERVE_BYTES_MAX = 1024 ** 3;

export class DataReserve {
  private isShared: boolean | undefined;

  /** @param directories the data and WAL directories, which must exist by the first check */
  constructor(
    private readonly path: string,
    private readonly directories: readonly string[],
    private readonly spaceOf: (
      path: string,
    ) => Promise<Record<"bavail" | "blocks" | "bsize", number>> = statfs,
  ) {}

  /** @throws Error if writing `bytes` to the log would use the reserve */
  async check(bytes: number): Promise<void> {
    const directory = dirname(this.path);
    this.isShared ??= await this.sharesFileSystem();
    if (!this.isShared) return;
    const { bavail, blocks, bsize } = await this.spaceOf(directory);
    const reserve = Math.min(RESERVE_BYTES_MAX, (blocks * bsize) / 10);
    if (bavail * bsize - bytes >= reserve) return;
    throw new Error(
      `${directory} is on the same file system as the member's data, for which its last ` +
        `${Math.ceil(reserve / 1024 ** 2)} MiB are reserved; free up space, or move the audit log`,
    );
  }

  private async sharesFileSystem(): Promise<boolean> {
    const [own, ...others] = await Promise.all([this.path, ...this.directories].map((path) => stat(path)));
    return own.isFile() && others.some(({ dev }) => dev === own.dev);
  }
}
