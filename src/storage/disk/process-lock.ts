// A lock that one process holds on a file path and that dies with the process, SIGKILL included: no file that a crash could leave
// behind means anything, so there is never a stale lock for an operator to remove. The file is a regular one, which every tool can copy,
// and it stays: a lock on a file that was removed would be another lock.
//
// Linux: two locks, taken in this order.
// 1. An abstract socket named by the device and inode of the lock's directory (so that a bind mount, a symlink or
//    another spelling of the path is the same lock). Binding is atomic, which decides every race on one machine. But
//    abstract names belong to a network namespace: two containers with a shared volume do not see each other's.
// 2. flock(2) on the file (flock.ts), which all containers do see.
// macOS and the BSDs: the second lock alone. Windows: a named pipe.
//
// Releases up to 0.1.0 had a socket in place of the file. It is held if connections to it are answered.

import * as fs from "node:fs";
import * as net from "node:net";
import * as path from "node:path";
import type { DiskLock } from "#base";
import { openLocked } from "./flock.js";

/** Takes the lock at `lockFile`, whose directory must exist. Undefined: a live process has it. */
export async function lockPath(lockFile: string): Promise<DiskLock | undefined> {
  const directory = path.dirname(lockFile);
  const { dev, ino } = fs.statSync(directory, { bigint: true });
  const name = `${dev}:${ino}:${path.basename(lockFile)}`;
  const held = new HeldLock();
  try {
    if (process.platform === "win32")
      return (await held.bind(`\\\\.\\pipe\\etcd-${name}`)) ? held : undefined;
    const isFree = process.platform !== "linux" || (await held.bind(`\0etcd-${name}`));
    if (isFree && (await clearSocket(lockFile)) && held.lock(lockFile)) return held;
  } catch (error) {
    await held.release();
    throw error;
  }
  await held.release();
  return undefined;
}

class HeldLock implements DiskLock {
  private server: net.Server | undefined;
  private fd = -1;

  /** False when another process has the address. */
  async bind(address: string): Promise<boolean> {
    const server = net.createServer((socket) => socket.destroy());
    const code = await new Promise<string>((resolve) => {
      server.once("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? "EIO"));
      // Workers of Node's module `cluster` would share the address.
      server.listen({ path: address, exclusive: true }, () => resolve(""));
    });
    if (code === "EADDRINUSE") return false;
    if (code !== "") throw Object.assign(new Error(`cannot bind the lock: ${code}`), { code });
    server.unref();
    this.server = server;
    return true;
  }

  /** False when another process has the lock on the file. */
  lock(file: string): boolean {
    this.fd = openLocked(file, "exclusive") ?? -1;
    return this.fd >= 0;
  }

  async release(): Promise<void> {
    if (this.fd >= 0) fs.closeSync(this.fd);
    this.fd = -1;
    const { server } = this;
    this.server = undefined;
    if (server !== undefined) await new Promise((resolve) => server.close(resolve));
  }
}

/** Removes the socket of an earlier release. False: a live process has it. */
async function clearSocket(file: string): Promise<boolean> {
  if (fs.lstatSync(file, { throwIfNoEntry: false })?.isSocket() !== true) return true;
  // The path of a socket may not exceed 107 bytes, so the directory is reached through a descriptor.
  const directory = process.platform === "linux" ? fs.openSync(path.dirname(file), "r") : -1;
  try {
    const address = directory < 0 ? file : `/proc/self/fd/${directory}/${path.basename(file)}`;
    if (await isAnswered(address)) return false;
    fs.rmSync(file, { force: true });
    return true;
  } finally {
    if (directory >= 0) fs.closeSync(directory);
  }
}

/** Whether a live process has the socket. Only ECONNREFUSED and ENOENT mean no: in doubt it is held. */
function isAnswered(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ path: address });
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", ({ code = "" }: NodeJS.ErrnoException) => resolve(!UNHELD.has(code)));
  });
}

const UNHELD = new Set(["ECONNREFUSED", "ENOENT"]);
