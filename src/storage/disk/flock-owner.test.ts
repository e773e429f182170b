// Tests how the holder of a lock is found in a simulated /proc/locks. disk.test.ts reads the real one.

import * as fs from "node:fs";
import { expect, test } from "vitest";
import { testDirectory } from "#testing";
import { pretendPlatform, replaceBuiltin, systemError } from "../testkit.js";
import { flockOwner, parseLocks } from "./flock-owner.js";

const OTHER_PID = process.pid + 1;

/**
 * Asks for the owner of a missing file, of an unlocked one, and of inode 77 on `device`.
 * @param table the text of /proc/locks, or undefined if it is hidden
 */
function ownerWith(table: string | undefined, device = 0x801n, platform: NodeJS.Platform = "linux") {
  const [directory, { statSync }] = [testDirectory(), fs];
  pretendPlatform(platform);
  replaceBuiltin("node:fs", {
    readFile: (path: string, encoding: BufferEncoding, done: (error: Error | null, text?: string) => void) =>
      path === "/proc/locks" && table !== undefined
        ? done(null, Buffer.from(table).toString(encoding))
        : done(systemError("ENOENT")),
    statSync: (path: string, options: fs.StatSyncOptions) =>
      path === "/db" ? { dev: device, ino: 77n } : statSync(path, options),
  });
  return flockOwner([`${directory}/missing`, directory, "/db"]);
}

const line = (pid: number, file = "08:01:77"): string => `12: FLOCK  ADVISORY  WRITE ${pid} ${file} 0 EOF\n`;

test.each([
  ["08:01", 0x801n],
  ["103:12c", 0x11032cn],
])("the owner of a file on the device %s is found", async (text, device) => {
  expect(await ownerWith(line(1, "08:02:77") + line(OTHER_PID, `${text}:77`), device)).toBe(OTHER_PID);
});

test.each([
  ["is this process", line(process.pid)],
  ["cannot be looked up, because the container hides the table", undefined],
])("no owner is reported if it %s", async (_, table) => {
  expect(await ownerWith(table)).toBeUndefined();
});

test("the table is not read on other systems", async () => {
  expect(await ownerWith(line(OTHER_PID), 0x801n, "darwin")).toBeUndefined();
});

test("every kind of write lock counts, however its columns are padded", () => {
  const table = [
    "9: POSIX  MANDATORY WRITE 11 00:2a:1 0 EOF",
    "10:  OFDLCK ADVISORY  WRITE  -1  00:2a:2 0 EOF",
    "11: LEASE  ACTIVE    WRITE 13 00:2a:3 0 EOF",
  ];
  expect(Object.fromEntries(parseLocks(table.join("\n")))).toEqual({ "00:2a:1": 11, "00:2a:2": 0 });
});
