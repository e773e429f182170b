// The file `member/history.json`. It is kept outside the database, so that it stays with the data directory:
// neither a backup nor a leader's snapshot carries it elsewhere. The WAL may be on another volume, or be put back
// without the file, so it has a copy, which shows whether it belongs to the database.

import { type Disk, DiskError, type Logger, utf8 } from "#base";
import { type DataDirPaths, HISTORY_FILE, parentOf, readText, replaceFile } from "#storage";
import { encode } from "../json.js";
import { type HistoryRecord, parseRecord } from "./record.js";

type Stored = HistoryRecord | "missing" | "unreadable";

export class HistoryFile {
  private readonly path: string;
  private readonly copyPath: string;
  /** What the files contained before `withdraw` removed them. */
  private withdrawn: { readonly stored: Stored; readonly copy: HistoryRecord | undefined } | undefined;

  constructor(
    private readonly disk: Disk,
    { member, wal }: Pick<DataDirPaths, "member" | "wal">,
    private readonly logger: Logger,
  ) {
    this.path = `${member}/${HISTORY_FILE}`;
    this.copyPath = `${wal}/${HISTORY_FILE}`;
  }

  /** A member can run without the file, so one that cannot be read is only logged. */
  async read(): Promise<Stored> {
    if (this.withdrawn !== undefined) return this.withdrawn.stored;
    let error: unknown = "it is corrupt";
    try {
      const json = await readText(this.disk, this.path);
      const record = json === undefined ? "missing" : parseRecord(json);
      if (record !== undefined) return record;
    } catch (cause) {
      if (!(cause instanceof DiskError)) throw cause;
      error = cause;
    }
    this.logger.warn("cannot read the history ID; the member takes that of its WAL or its cluster", {
      path: this.path,
      error,
    });
    return "unreadable";
  }

  /**
   * Removes the ID from the disk before the log leaves its history, which needs no space. If the start ends
   * before the new ID is durable, the next one therefore cannot continue under the former ID. This object
   * still returns the former record until `write` is called.
   */
  async withdraw(): Promise<void> {
    const [stored, copy] = [await this.read(), await this.readCopy()];
    if (![stored, copy].some((one) => typeof one === "object" && one.history !== null)) return;
    // A copy without the file would look like the WAL of another database.
    for (const path of [this.copyPath, this.path]) {
      await this.disk.remove(path);
      await this.disk.syncDirectory(parentOf(path));
    }
    this.withdrawn = { stored, copy };
  }

  async write(record: HistoryRecord): Promise<void> {
    this.withdrawn = undefined;
    const json = `${encode(record)}\n`;
    for (const path of [this.path, this.copyPath]) await replaceFile(this.disk, path, utf8(json));
  }

  /** Returns the copy beside the WAL, or undefined if there is none that can be read. */
  async readCopy(): Promise<HistoryRecord | undefined> {
    if (this.withdrawn !== undefined) return this.withdrawn.copy;
    try {
      return parseRecord((await readText(this.disk, this.copyPath)) ?? "");
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn("cannot read the history ID of the WAL", { path: this.copyPath, error });
      return undefined;
    }
  }

  /** Writes a known record again, if one of the files lacks it. A full disk does not prevent the start. */
  async repair(record: HistoryRecord): Promise<void> {
    // Files that cannot be read at the moment may know more than this record.
    if (record.directory === "" && record.history === null) return;
    await this.write(record).catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn("failed to save a copy of the history ID; the next start retries", { error });
    });
  }
}
