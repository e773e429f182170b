// A file in which a member that stops keeps something for its next start. A start takes it and removes it. It is not synced, and counts only if
// its reader finds it whole.

import { type Disk, DiskError, type DiskFile, type Logger } from "#base";

export class KeptFile {
  constructor(
    private readonly disk: Disk,
    private readonly path: string,
    private readonly logger: Logger,
  ) {}

  /** Leaves no file if the disk refuses it. @param loss what that means, for the log */
  async save(loss: string, write: (file: DiskFile) => Promise<void>): Promise<void> {
    try {
      const file = await this.disk.open(this.path, "w+");
      await write(file).finally(() => file.close());
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn(loss, { error });
      await this.disk.remove(this.path);
    }
  }

  /** @returns what `read` makes of the file; undefined without one, and if the disk refuses it */
  async consume<T>(read: (file: DiskFile) => Promise<T>): Promise<T | undefined> {
    if ((await this.disk.stat(this.path)) === undefined) return undefined;
    try {
      const file = await this.disk.open(this.path, "r");
      return await read(file).finally(() => file.close());
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn("cannot read what the last stop has kept; starting without it", { error });
      return undefined;
    } finally {
      await this.disk.remove(this.path);
    }
  }
}
