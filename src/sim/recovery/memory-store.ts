// Implements BackupStore in memory, with injectable faults, for tests and simulations.

import {
  BackupFileError,
  type BackupStore,
  byName,
  type Chunks,
  directoryPrefix,
  fileIn,
  type StoreEntry,
} from "#backup";

export type StoreOperation = "list" | "write" | "read" | "delete";

/**
 * - `fail`: the call is rejected, and has no effect.
 * - `deny`: the same, with the error of a missing permission.
 * - `lose-response`: the call takes effect, and is then rejected. A read breaks off in the middle of the file.
 * - `hang`: the call waits until `timeOut` or `close` rejects it, and has no effect.
 */
export type StoreFault = "fail" | "deny" | "lose-response" | "hang";

export class MemoryStore implements BackupStore {
  /** Chooses the fault of each call. It may also delay the call, by returning a promise. */
  faultOf: (
    operation: StoreOperation,
    name: string,
  ) => StoreFault | undefined | Promise<StoreFault | undefined> = () => undefined;
  private readonly hung: ((error: Error) => void)[] = [];
  private isClosed = false;

  /** @param files the content by name. Tests may change it, and several stores may share it. */
  constructor(
    readonly files: Map<string, Uint8Array> = new Map(),
    readonly location: string = "memory",
  ) {}

  list(directory: string, prefix = ""): Promise<StoreEntry[]> {
    return this.perform("list", directory, () => {
      const parent = directoryPrefix(directory);
      const entries = new Map<string, StoreEntry>();
      for (const [path, { length }] of this.files) {
        if (!path.startsWith(parent + prefix)) continue;
        const slash = path.indexOf("/", parent.length);
        const name = slash < 0 ? path : path.slice(0, slash);
        entries.set(name, { name, bytes: slash < 0 ? length : 0, isDirectory: slash >= 0 });
      }
      return [...entries.values()].sort(byName);
    });
  }

  async write(name: string, content: Chunks): Promise<number> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of content) chunks.push(Buffer.from(chunk));
    const file = Buffer.concat(chunks);
    await this.perform("write", name, () => this.files.set(name, file));
    return file.length;
  }

  /** Yields the file in two chunks, so that readers cannot rely on getting it whole. */
  async *read(name: string): AsyncGenerator<Uint8Array, void> {
    const fault = await this.begin("read", name);
    const file = this.files.get(name);
    if (file === undefined)
      throw new BackupFileError(fileIn(this, name), "no such file or directory", undefined, "ENOENT");
    yield Buffer.from(file.subarray(0, file.length >> 1));
    if (fault === "lose-response") throw this.failure("read", name, "the connection was reset");
    yield Buffer.from(file.subarray(file.length >> 1));
  }

  async delete(name: string): Promise<void> {
    await this.perform("delete", name, () => this.files.delete(name));
  }

  localPath(): undefined {
    return undefined;
  }

  /** Rejects the calls that hang, as their deadline would in a real store. */
  timeOut(): void {
    for (const reject of this.hung.splice(0)) reject(new Error(`${this.location} did not respond`));
  }

  close(): void {
    this.isClosed = true;
    this.timeOut();
  }

  private async perform<T>(operation: StoreOperation, name: string, effect: () => T): Promise<T> {
    const fault = await this.begin(operation, name);
    const result = effect();
    if (fault === "lose-response") throw this.failure(operation, name, "the response was lost");
    return result;
  }

  private async begin(operation: StoreOperation, name: string): Promise<StoreFault | undefined> {
    const fault = await this.faultOf(operation, name);
    if (this.isClosed) throw this.failure(operation, name, "the store is closed");
    if (fault === "fail") throw this.failure(operation, name, "the destination is unavailable");
    if (fault === "deny")
      throw Object.assign(this.failure(operation, name, "access denied"), { code: "EACCES" });
    if (fault === "hang") await new Promise((_, reject) => this.hung.push(reject));
    return fault;
  }

  private failure(operation: StoreOperation, name: string, reason: string): Error {
    const file = fileIn(this, name);
    return operation === "read"
      ? new BackupFileError(file, reason)
      : new Error(`cannot ${operation} ${file}: ${reason}`);
  }
}
