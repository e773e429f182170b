// A test helper that replaces the system's configuration files, such as /etc/hosts.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { dirname } from "node:path";
import { onTestFinished, vi } from "vitest";

/** Makes these the only files below /etc, by path, until the test ends. */
export function useSystemFiles(files: Readonly<Record<string, string>>): void {
  const { readFileSync, readdirSync } = fs;
  const read = vi.spyOn(fs, "readFileSync").mockImplementation(((path: string, encoding?: BufferEncoding) => {
    if (!String(path).startsWith("/etc/")) return readFileSync(path, encoding);
    if (files[path] === undefined) throw Object.assign(new Error(`no file ${path}`), { code: "ENOENT" });
    return encoding ? files[path] : Buffer.from(files[path]);
  }) as typeof readFileSync);
  const list = vi.spyOn(fs, "readdirSync").mockImplementation(((path: string, options?: BufferEncoding) => {
    if (!String(path).startsWith("/etc/")) return readdirSync(path, options);
    const inside = Object.keys(files).filter((file) => dirname(file) === path);
    return inside.map((file) => file.slice(path.length + 1));
  }) as typeof readdirSync);
  syncBuiltinESMExports();
  onTestFinished(() => {
    read.mockRestore();
    list.mockRestore();
    syncBuiltinESMExports();
  });
}
