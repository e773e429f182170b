// The file `member/history.json`. It is kept outside the database, so that it stays with the data directory:
// neither a backup nor a leader's snapshot carries it elsewhere. A --wal-dir may be on another volume, so it has
// a copy, which shows whether the WAL belongs to the database.

import { type Disk, DiskError, type Logger, utf8 } from "#base";
import { type DataDirPaths, HISTORY_FILE, parentOf, readText, replaceFile } from "#storage";
import { type HistoryRecord, parseRecord, recordJson } from "./record.js";

type Stored = HistoryRecord | "missing" | "unreadable";

export class HistoryFile {
  private readonly path: string;
  private readonly copyPath: string;
  private readonly hasCopy: boolean;
  /** What the files contained before `withdraw` removed them. */
  private withdrawn: { readonly stored: Stored; readonly copy: HistoryRecord | undefined } | undefined;

  constructor(
    private readonly disk: Disk,
    { member, wal }: Pick<DataDirPaths, "member" | "wal">,
    private readonly logger: Logger,
  ) {
    this.path = `${member}/${HISTORY_FILE}`;
    this.copyPath = `${wal}/${HISTORY_FILE}`;
    this.hasCopy = wal !== `${member}/wal`;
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
    this.logger.warn("cannot read the history ID; the member takes that of its cluster", {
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
    if (!(typeof stored === "object" ? stored : copy)?.history) return;
    // A copy without the file would look like the WAL of another database.
    for (const path of [this.copyPath, this.path]) {
      await this.disk.remove(path);
      await this.disk.syncDirectory(parentOf(path));
    }
    this.withdrawn = { stored, copy };
  }

  async write(record: HistoryRecord): Promise<void> {
    this.withdrawn = undefined;
    await replaceFile(this.disk, this.path, bytesOf(record));
    // A WAL that was moved back from a --wal-dir has brought a copy, which is outdated now.
    await (this.hasCopy
      ? replaceFile(this.disk, this.copyPath, bytesOf(record))
      : this.disk.remove(this.copyPath));
  }

  /** Returns the copy in a --wal-dir, or undefined if there is none that can be read. */
  async readCopy(): Promise<HistoryRecord | undefined> {
    if (!this.hasCopy) return undefined;
    if (this.withdrawn !== undefined) return this.withdrawn.copy;
    try {
      return parseRecord((await readText(this.disk, this.copyPath)) ?? "");
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn("cannot read the history ID of the WAL", { path: this.copyPath, error });
      return undefined;
    }
  }

  /** Brings the copy up to date, as after a move of the WAL. A full disk does not prevent the start. */
  async refreshCopy(record: HistoryRecord): Promise<void> {
    const copy = await this.readCopy();
    if (!this.hasCopy || (copy && recordJson(copy)) === recordJson(record)) return;
    await replaceFile(this.disk, this.copyPath, bytesOf(record)).catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error;
      this.logger.warn("failed to save the history ID of the WAL; the next start retries", { error });
    });
  }
}

function bytesOf(record: HistoryRecord): Uint8Array {
  return utf8(`${recordJson(record)}\n`);
}
