// Keeps what a trial writes out of the member's directories, and writes the report file.

import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { badArgs } from "#base";
import type { Report } from "#trial";

/** False if either path leads nowhere, or may not be followed. */
export function isSameFile(a: string, b: string): boolean {
  if (!existsSync(a) || !existsSync(b)) return false;
  // A descriptor in /proc may be closed at any moment.
  const [one, other] = [a, b].map((path) => statSync(path, { bigint: true, throwIfNoEntry: false }));
  return one !== undefined && one.dev === other?.dev && one.ino === other.ino;
}

/** Rejects a directory that is one of the member's or below one, also by a link or a bind mount. */
export function checkOutside(flag: string, directory: string, memberDirectories: readonly string[]): void {
  for (let path = realpathSync(directory), last = ""; path !== last; last = path, path = dirname(path)) {
    const own = memberDirectories.find((other) => isSameFile(path, other));
    if (own !== undefined) throw badArgs(`--${flag} must be outside the member's directory ${own}`);
  }
}

/** Rejects a path that cannot be written, or at which a report would replace a link or a device. */
export function checkReportPath(path: string): void {
  accessSync(dirname(path), constants.W_OK);
  if (lstatSync(path, { throwIfNoEntry: false })?.isFile() === false)
    throw badArgs(`--report ${path} is not a regular file. To print the report, use --write-out=json`);
}

/** Replaces the file atomically. It is private, because it may name keys and users. */
export function writeReport(path: string, report: Report): void {
  const part = `${path}.${process.pid}.part`;
  try {
    writeFileSync(part, `${JSON.stringify(report, null, 2)}\n`, { flag: "wx", mode: 0o600 });
    renameSync(part, path);
  } finally {
    rmSync(part, { force: true });
  }
}
