// An in-memory file system that implements the `Disk` interface, for servers that persist nothing and for
// tests. It injects no faults; the disk in sim/disk/ does, and also loses data that was not fsynced.

import { type Disk, DiskError, type DiskFile, type DiskLock, type FileStat, type OpenMode } from "#base";
import { parentOf } from "./directories.js";

const CHUNK_BYTES = 4096;
const ZEROS: Uint8Array = new Uint8Array(CHUNK_BYTES);

class MemoryFile {
  size = 0;
  /** A chunk is absent if only zeros were written to it, as in a new WAL segment. */
  private chunks = new Map<number, Uint8Array>();

  constructor(readonly permissions: number) {}

  /** Reads into `target` at `start`, and returns the number of bytes read. */
  read(position: number, target: Uint8Array, start: number, length: number): number {
    const end = Math.min(position + length, this.size);
    for (let at = position; at < end;) {
      const from = at % CHUNK_BYTES;
      const count = Math.min(CHUNK_BYTES - from, end - at);
      const chunk = this.chunks.get(Math.floor(at / CHUNK_BYTES)) ?? ZEROS;
      target.set(chunk.subarray(from, from + count), start + at - position);
      at += count;
    }
    return Math.max(0, end - position);
  }

  write(position: number, bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const from = (position + at) % CHUNK_BYTES;
      const part = bytes.subarray(at, at + CHUNK_BYTES - from);
      this.writeChunk(Math.floor((position + at) / CHUNK_BYTES), from, part);
      at += part.length;
    }
    this.size = Math.max(this.size, position + bytes.length);
  }

  truncate(size: number): void {
    const last = Math.floor(size / CHUNK_BYTES);
    if (size < this.size) {
      for (const number of [...this.chunks.keys()]) if (number > last) this.chunks.delete(number);
      this.chunks.get(last)?.fill(0, size % CHUNK_BYTES);
    }
    this.size = size;
  }

  clone(): MemoryFile {
    const copy = new MemoryFile(this.permissions);
    copy.size = this.size;
    for (const [number, chunk] of this.chunks) copy.chunks.set(number, chunk.slice());
    return copy;
  }

  private writeChunk(number: number, from: number, part: Uint8Array): void {
    let chunk = this.chunks.get(number);
    if (chunk === undefined) {
      if (Buffer.compare(part, ZEROS.subarray(0, part.length)) === 0) return;
      chunk = new Uint8Array(CHUNK_BYTES);
      this.chunks.set(number, chunk);
    }
    chunk.set(part, from);
  }
}

const DIRECTORY = "directory";
const DIRECTORY_MODE = 0o700;

export class MemoryDisk implements Disk {
  /** Keyed by path without leading or trailing slashes. The root is "". */
  private readonly nodes = new Map<string, MemoryFile | typeof DIRECTORY>([["", DIRECTORY]]);
  private readonly locks = new Set<string>();

  /** A disk with the same files, and without locks. */
  clone(): MemoryDisk {
    const copy = new MemoryDisk();
    for (const [name, node] of this.nodes)
      copy.nodes.set(name, node instanceof MemoryFile ? node.clone() : node);
    return copy;
  }

  async open(path: string, mode: OpenMode, permissions = 0o600): Promise<DiskFile> {
    const name = this.placeOf("open", path);
    const found = this.nodes.get(name);
    if (found === DIRECTORY) throw new DiskError("EISDIR", "open", path);
    if (found !== undefined && mode === "wx+") throw new DiskError("EEXIST", "open", path);
    if (found === undefined && (mode === "r" || mode === "r+")) throw new DiskError("ENOENT", "open", path);
    const file = found ?? new MemoryFile(permissions);
    this.nodes.set(name, file);
    if (mode === "w+") file.truncate(0);
    return new OpenFile(path, file, mode !== "r");
  }

  async makeDirectory(path: string): Promise<void> {
    const name = normalPath(path);
    if (name !== "") await this.makeDirectory(parentOf(name));
    if (!this.nodes.has(name)) this.nodes.set(name, DIRECTORY);
    this.checkDirectory("mkdir", path);
  }

  async list(path: string): Promise<string[]> {
    const directory = this.checkDirectory("readdir", path);
    const names = [...this.nodes.keys()].filter(
      (name) => name !== "" && normalPath(parentOf(name)) === directory,
    );
    return names.map((name) => name.slice(name.lastIndexOf("/") + 1)).sort();
  }

  async stat(path: string): Promise<FileStat | undefined> {
    const node = this.nodes.get(normalPath(path));
    if (node === undefined) return undefined;
    if (node === DIRECTORY) return { size: 0, mode: DIRECTORY_MODE, isDirectory: true, modifiedMs: 0 };
    return { size: node.size, mode: node.permissions, isDirectory: false, modifiedMs: 0 };
  }

  async freeBytes(): Promise<number> {
    return Number.POSITIVE_INFINITY;
  }

  async rename(from: string, to: string): Promise<void> {
    const source = normalPath(from);
    const target = this.placeOf("rename", to);
    if (!this.nodes.has(source)) throw new DiskError("ENOENT", "rename", from);
    for (const [name, node] of this.below(source)) {
      this.nodes.delete(name);
      this.nodes.set(target + name.slice(source.length), node);
    }
  }

  async remove(path: string): Promise<void> {
    if (this.nodes.get(normalPath(path)) === DIRECTORY) throw new DiskError("EISDIR", "remove", path);
    this.nodes.delete(normalPath(path));
  }

  async removeTree(path: string): Promise<void> {
    for (const [name] of this.below(normalPath(path))) this.nodes.delete(name);
  }

  async syncDirectory(path: string): Promise<void> {
    this.checkDirectory("sync", path);
  }

  async lock(path: string): Promise<DiskLock | undefined> {
    const name = this.placeOf("lock", path);
    if (this.locks.has(name)) return undefined;
    this.locks.add(name);
    return { release: async () => void this.locks.delete(name) };
  }

  /** Returns the file or directory of this name, and everything below it. */
  private below(name: string): [string, MemoryFile | typeof DIRECTORY][] {
    return [...this.nodes].filter(([other]) => other === name || other.startsWith(`${name}/`));
  }

  /** Returns the directory's name. */
  private checkDirectory(operation: string, path: string): string {
    const name = normalPath(path);
    const node = this.nodes.get(name);
    if (node === DIRECTORY) return name;
    throw new DiskError(node === undefined ? "ENOENT" : "ENOTDIR", operation, path);
  }

  /** Checks that the parent directory exists, and returns the normalized name of `path`. */
  private placeOf(operation: string, path: string): string {
    this.checkDirectory(operation, parentOf(normalPath(path)));
    return normalPath(path);
  }
}

class OpenFile implements DiskFile {
  constructor(
    readonly path: string,
    private readonly file: MemoryFile,
    private readonly isWritable: boolean,
  ) {}

  async read(position: number, length: number, memory?: Uint8Array): Promise<Uint8Array> {
    const there = Math.max(0, Math.min(length, this.file.size - position));
    const target = memory?.subarray(0, there) ?? new Uint8Array(there);
    this.file.read(position, target, 0, there);
    return target;
  }

  readSync(position: number, target: Uint8Array, at: number, length: number): number {
    return this.file.read(position, target, at, length);
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    this.writeSync(position, bytes);
  }

  writeSync(position: number, bytes: Uint8Array): void {
    if (!this.isWritable) throw new DiskError("EBADF", "write", this.path);
    this.file.write(position, bytes);
  }

  async truncate(size: number): Promise<void> {
    if (!this.isWritable) throw new DiskError("EBADF", "truncate", this.path);
    this.file.truncate(size);
  }

  async size(): Promise<number> {
    return this.file.size;
  }

  // Nothing outlives the process, so an fsync has no effect.
  datasyncSync(): void {}
  async datasync(): Promise<void> {}
  async sync(): Promise<void> {}
  async close(): Promise<void> {}
}

function normalPath(path: string): string {
  return path
    .split("/")
    .filter((part) => part !== "" && part !== ".")
    .join("/");
}
