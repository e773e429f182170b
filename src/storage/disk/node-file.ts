// An open file on the real file system, as the `Disk` interface returns it. Reads and writes are positional,
// and are continued until all bytes are transferred, so a short read always means the end of the file. System
// errors become DiskErrors that name the operation and the path.

import * as fs from "node:fs";
import { promisify } from "node:util";
import { DiskError, type DiskFile, errorCode } from "#base";

const read = promisify(fs.read);
const fdatasync = promisify(fs.fdatasync);
const fsync = promisify(fs.fsync);
const ftruncate = promisify(fs.ftruncate);
const fstat = promisify(fs.fstat);
const stat = promisify(fs.stat);
const close = promisify(fs.close);

export class NodeFile implements DiskFile {
  constructor(
    readonly path: string,
    private readonly fd: number,
  ) {}

  get descriptor(): number {
    return this.fd;
  }

  readSync(position: number, target: Uint8Array, at: number, length: number): number {
    try {
      let done = 0;
      while (done < length) {
        const count = fs.readSync(this.fd, target, at + done, length - done, position + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    } catch (error) {
      throw diskError(error, "read", this.path);
    }
  }

  async read(position: number, length: number, memory?: Uint8Array): Promise<Uint8Array> {
    const buffer = memory?.subarray(0, length) ?? Buffer.allocUnsafeSlow(length);
    for (let filled = 0; filled < buffer.length;) {
      const reading = read(this.fd, buffer, filled, buffer.length - filled, position + filled);
      const { bytesRead } = await settle("read", this.path, reading);
      if (bytesRead === 0) return buffer.subarray(0, filled);
      filled += bytesRead;
    }
    return buffer;
  }

  /** Every write of a client waits for this, so it takes only one promise. */
  write(position: number, bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return Promise.resolve();
    return new Promise((resolve, reject) => {
      fs.write(this.fd, bytes, 0, bytes.length, position, (error, count) => {
        if (error !== null) reject(diskError(error, "write", this.path));
        else if (count === 0) reject(new DiskError("ENOSPC", "write", this.path));
        else if (count < bytes.length) resolve(this.write(position + count, bytes.subarray(count)));
        else resolve();
      });
    });
  }

  writeSync(position: number, bytes: Uint8Array): void {
    try {
      for (let written = 0; written < bytes.length;) {
        const count = fs.writeSync(this.fd, bytes, written, bytes.length - written, position + written);
        if (count === 0) throw new DiskError("ENOSPC", "write", this.path);
        written += count;
      }
    } catch (error) {
      throw diskError(error, "write", this.path);
    }
  }

  datasync(): Promise<void> {
    return settle("datasync", this.path, fdatasync(this.fd));
  }

  datasyncSync(): void {
    try {
      fs.fdatasyncSync(this.fd);
    } catch (error) {
      throw diskError(error, "datasync", this.path);
    }
  }

  sync(): Promise<void> {
    return settle("sync", this.path, fsync(this.fd));
  }

  truncate(size: number): Promise<void> {
    return settle("truncate", this.path, ftruncate(this.fd, size));
  }

  async size(): Promise<number> {
    return (await settle("stat", this.path, fstat(this.fd))).size;
  }

  async isInPlace(): Promise<boolean> {
    try {
      const [own, named] = await Promise.all([
        fstat(this.fd, { bigint: true }),
        stat(this.path, { bigint: true }),
      ]);
      return own.ino === named.ino;
    } catch (error) {
      if (errorCode(error) === "ENOENT") return false;
      throw diskError(error, "stat", this.path);
    }
  }

  close(): Promise<void> {
    return settle("close", this.path, close(this.fd));
  }
}

export async function settle<T>(operation: string, path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw diskError(error, operation, path);
  }
}

export function diskError(error: unknown, operation: string, path: string): DiskError {
  return error instanceof DiskError
    ? error
    : new DiskError(errorCode(error) ?? "EIO", operation, path, error);
}
