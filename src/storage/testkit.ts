// Helpers for the tests of this module. They observe what the code under test logs and does to a disk, and
// replace parts of the system. Whatever they set up is undone when the test ends.

import * as fs from "node:fs";
import { createRequire, syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, vi } from "vitest";
import { type Disk, type DiskFile, type Logger, SILENT, utf8 } from "#base";
import type { DiskOperationKind, FaultyDisk } from "../sim/disk/faulty-disk.js";
import { withFile } from "./disk/whole-file.js";

export const IS_LINUX = process.platform === "linux";

/** Returns a logger, and the lines that it has received as level, message and fields. */
export function recordingLogger(): { logger: Logger; lines: unknown[][] } {
  const lines: unknown[][] = [];
  const at =
    (level: string): Logger["info"] =>
    (...line) =>
      void lines.push([level, ...line]);
  return { logger: { ...SILENT, info: at("info"), warn: at("warn"), error: at("error") }, lines };
}

/** Returns a list that receives the disk's operations of these kinds from now on, as "kind path". */
export function trace(disk: FaultyDisk, ...kinds: DiskOperationKind[]): string[] {
  const operations: string[] = [];
  disk.plan = ({ kind, path }) => {
    if (kinds.includes(kind)) operations.push(`${kind} ${path}`);
    return {};
  };
  return operations;
}

/** Returns a function that lists the files which were opened from now on, and are not closed yet. */
export function trackOpenFiles(disk: Disk): () => string[] {
  const files = new Set<DiskFile>();
  const open = disk.open.bind(disk);
  disk.open = async (...request) => {
    const file = await open(...request);
    const close = file.close.bind(file);
    files.add(file);
    file.close = () => {
      files.delete(file);
      return close();
    };
    return file;
  };
  return () => Array.from(files, ({ path }) => path);
}

export function writeFile(disk: Disk, path: string, content: Uint8Array | string = ""): Promise<void> {
  return withFile(disk, path, "w+", (file) =>
    file.write(0, typeof content === "string" ? utf8(content) : content),
  );
}

/** Creates a directory on the real file system. */
export function temporaryDirectory(): string {
  const directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "etcd-test-storage-")));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  return directory;
}

/** Lists the real files at or below `directory` that this process has open. Only Linux shows them. */
export function openDescriptors(directory: string): string[] {
  return (IS_LINUX ? fs.readdirSync("/proc/self/fd") : []).flatMap((fd) => {
    try {
      const path = fs.readlinkSync(`/proc/self/fd/${fd}`);
      return `${path}/`.startsWith(`${directory}/`) ? [path] : [];
    } catch {
      return []; // It was closed after it was listed.
    }
  });
}

export function pretendPlatform(platform: NodeJS.Platform): void {
  const spy = vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  onTestFinished(() => spy.mockRestore());
}

/** Replaces functions of one of Node's modules. Code that has kept a reference to one is not affected. */
export function replaceBuiltin(
  name: `node:${string}`,
  replacements: Readonly<Record<string, unknown>>,
): void {
  const module: Record<string, unknown> = createRequire(import.meta.url)(name);
  const install = (functions: object): void => {
    Object.assign(module, functions);
    syncBuiltinESMExports();
  };
  const originals = Object.fromEntries(Object.keys(replacements).map((key) => [key, module[key]]));
  onTestFinished(() => install(originals));
  install(replacements);
}

/** Simulates a system without programs, on which locks are taken through koffi, without a child process. */
export function hidePrograms(): void {
  replaceBuiltin("node:child_process", { spawnSync: () => ({ error: systemError("ENOENT") }) });
}

export function systemError(code: string): Error {
  return Object.assign(new Error(code), { code });
}
