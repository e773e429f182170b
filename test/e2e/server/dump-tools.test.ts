// Tests the dump tools on the files of a real member, also when the reader of their pipe stops early.

import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Client } from "#client";
import { newMember } from "../../support/index.js";

/** Enough to fill a pipe. */
const KEYS = 500;
const TOOLS = resolve(import.meta.dirname, "../../../tools");
let directory: string;

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "etcd-dump-"));
  const member = await newMember("process", [], directory).start();
  const client = new Client({ endpoints: [member.endpoint] });
  const keys = Array.from({ length: KEYS }, (_, i) => `k${i}`);
  await Promise.all(keys.map((key) => client.kv.put(key, "x".repeat(300))));
  client.close();
  await member.stop();
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

const DUMPS: readonly (readonly [tool: string, args: () => string[]])[] = [
  ["dump-wal.mjs", () => ["--values", directory]],
  ["dump-db.mjs", () => [join(directory, "member/snap/db"), "key"]],
];

describe.each(DUMPS)("%s", (tool, args) => {
  const command = () => [process.execPath, join(TOOLS, tool), ...args()];

  test("prints everything", () => {
    const [file, ...rest] = command();
    const { status, stdout, stderr } = spawnSync(file, rest, { encoding: "utf8" });
    expect([status, stderr]).toEqual([0, ""]);
    expect(stdout).not.toContain("undefined");
    expect(stdout.split("\n").filter((line) => line.includes("xxxx")).length).toBe(KEYS);
  });

  test("exits quietly when its output is not read", () => {
    const script = '{ "$@"; echo "code $?" >&2; } | head -n 1';
    const { stdout, stderr } = spawnSync("sh", ["-c", script, "sh", ...command()], { encoding: "utf8" });
    expect(stdout.split("\n").length).toBe(2);
    expect(stderr).toBe("code 0\n");
  });
});
