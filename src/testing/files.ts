// Test helpers for the real file system: a directory for one test, and the files that the process has open.

import { existsSync, mkdtempSync, readdirSync, readlinkSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

/** Creates a directory that is removed when the test ends. Its path has no symlinks. */
export function testDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "etcd-test-")));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Whether this system shows the open files of a process. If not, `openDescriptors` finds none. */
export const HAS_PROC = existsSync("/proc/self/fd");

/** Lists the files at or below `path` that this process has open, once for each descriptor. */
export function openDescriptors(path: string): string[] {
  const prefix = `${existsSync(path) ? realpathSync(path) : path}/`;
  return (HAS_PROC ? readdirSync("/proc/self/fd") : []).flatMap((fd) => {
    try {
      const target = readlinkSync(`/proc/self/fd/${fd}`);
      return `${target}/`.startsWith(prefix) ? [target] : [];
    } catch {
      return []; // It was closed after it was listed.
    }
  });
}
