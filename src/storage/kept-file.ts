// A file in which a stopping member saves state for its next start, such as its key index or its auth tokens.
// The next start reads the file and deletes it. The file is not fsynced, so its reader must verify that it is
// complete. I/O errors are only logged, because the member can always start without it.

import { type Disk, DiskError, type DiskFile, type Logger } from "#base";
import { withFile } from "./disk/whole-file.js";

export class KeptFile {
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
    private readonly logger: Logger,
  ) {}

  /**
   * Writes the file, and removes it again on an I/O error.
   * @param loss the log message for that case
   */
  async save(loss: string, write: (file: DiskFile) => Promise<void>): Promise<void> {
    try {
      await withFile(this.disk, this.path, "w+", write);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn(loss, { error });
      await this.disk.remove(this.path);
    }
  }

  /**
   * Reads and deletes the file. Returns the result of `read`, or undefined if it is missing or unreadable.
   */
  async consume<T>(read: (file: DiskFile) => Promise<T>): Promise<T | undefined> {
    if ((await this.disk.stat(this.path)) === undefined) return undefined;
    try {
      return await withFile(this.disk, this.path, "r", read);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn("cannot read a file that was saved at the last shutdown; starting without it", {
        error,
      });
      return undefined;
    } finally {
      await this.disk.remove(this.path);
    }
  }
}
