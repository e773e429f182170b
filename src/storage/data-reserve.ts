// Keeps backups and the audit log from filling a file system that they share with the member's data, which
// would stop the cluster's writes. They fail instead, while the free space is below a reserve.

import { stat, statfs } from "node:fs/promises";
import { errorCode } from "#base";

const MIB = 1024 ** 2;
/** The reserve is a tenth of the file system, but no more than this. */
const RESERVE_BYTES_MAX = 1024 * MIB;

export interface ReserveOptions {
  /** The data and WAL directories. Those that do not exist are ignored. */
  readonly dataDirectories: readonly string[];
  /** What the error advises besides freeing up space. */
  readonly remedy: string;
  /** The least reserve on a small file system. */
  readonly bytesMin?: number;
  readonly spaceOf?: (path: string) => Promise<Record<"bavail" | "blocks" | "bsize", number>>;
}

export class DataReserve {
  /** Whether `path` shares a file system with the data, once it is known not to be a directory. */
  private isSharedFile: boolean | undefined;
  /** The data directory on the file system of that file. */
  private sharedDirectory: string | undefined;

  /** @param path the directory or the file that is written */
  constructor(
    private readonly path: string,
    private readonly options: ReserveOptions,
  ) {}

  /** @throws Error if writing `bytes` would use the reserve */
  async check(bytes: number): Promise<void> {
    const { remedy, bytesMin = 0, spaceOf = statfs } = this.options;
    if (!(this.isSharedFile ?? (await this.isShared()))) return;
    // The directory of a file that is a symlink or is mounted by itself may be on another file system.
    const { bavail, blocks, bsize } = await spaceOf(this.path).catch((error: unknown) => {
      // A file that was renamed still receives lines.
      if (errorCode(error) !== "ENOENT") throw error;
      return spaceOf(this.sharedDirectory ?? this.path);
    });
    const reserve = Math.min(RESERVE_BYTES_MAX, Math.max(bytesMin, (blocks * bsize) / 10));
    // Some FUSE file systems report no size at all.
    if (blocks === 0 || bavail * bsize - bytes >= reserve) return;
    throw new Error(
      `${this.path} is on the same file system as the member's data, for which its last ` +
        `${Math.ceil(reserve / MIB)} MiB are reserved; free up space, ${remedy}`,
    );
  }

  /** A directory is examined every time, because a volume may be mounted on it at any time. */
  private async isShared(): Promise<boolean> {
    const [own, ...devices] = await Promise.all([
      stat(this.path),
      ...this.options.dataDirectories.map(deviceOf),
    ]);
    if (own.isDirectory()) return devices.includes(own.dev);
    this.isSharedFile = own.isFile() && devices.includes(own.dev);
    this.sharedDirectory = this.options.dataDirectories[devices.indexOf(own.dev)];
    return this.isSharedFile;
  }
}

async function deviceOf(path: string): Promise<number | undefined> {
  try {
    return (await stat(path)).dev;
  } catch (error) {
    if (errorCode(error) === "ENOENT") return undefined;
    throw error;
  }
}
