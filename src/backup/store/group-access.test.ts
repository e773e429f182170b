import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { openDescriptors } from "#testing";
import { DirectoryStore } from "./directory-store.js";
import { shareWithGroup } from "./group-access.js";

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "etcd-shared-"));
});
afterEach(() => rmSync(root, { recursive: true }));

const modeOf = (name: string): string => (statSync(join(root, name)).mode & 0o777).toString(8);

test.each([
  ["2770", "770", "640"],
  ["2750", "700", "600"],
  ["755", "700", "600"],
  ["770", "770", "600"],
  ["777", "777", "600"],
  ["2777", "777", "640"],
  ["1777", "700", "600"],
  ["3777", "770", "640"],
])(
  "a backup directory with mode %s gets subdirectories with %s and files with %s",
  async (mode, inner, file) => {
    chmodSync(root, mode);
    await new DirectoryStore(root).write("a/b/file", [Buffer.from("content")]);
    expect(["a", "a/b", "a/b/file"].map(modeOf)).toEqual([inner, inner, file]);
  },
);

test("sharing a subdirectory sets no setgid bit, which the systemd unit forbids", async () => {
  chmodSync(root, 0o2770);
  await new DirectoryStore(root).write("a/file", [Buffer.from("content")]);
  expect((statSync(join(root, "a")).mode & 0o7777).toString(8)).toBe("770");
});

test("the target of a symlink in a shared directory stays private", async () => {
  chmodSync(root, 0o2770);
  writeFileSync(join(root, "private"), "", { mode: 0o600 });
  symlinkSync("private", join(root, "link"));
  await shareWithGroup(root, join(root, "link"));
  expect(modeOf("private")).toBe("600");
});

test.runIf(process.getuid?.() === 0)("the shared group reaches every level of subdirectories", async () => {
  chownSync(root, 0, 4000);
  chmodSync(root, 0o2770);
  await new DirectoryStore(root).write("a/b/file", [Buffer.from("content")]);
  expect(["a", "a/b", "a/b/file"].map((name) => statSync(join(root, name)).gid)).toEqual([4000, 4000, 4000]);
});

test.runIf(process.getuid?.() === 0)(
  "a file gets the shared group even if it has not inherited it",
  async () => {
    writeFileSync(join(root, "file"), "", { mode: 0o600 });
    chownSync(root, 0, 4000);
    chmodSync(root, 0o2770);
    await shareWithGroup(root, join(root, "file"));
    expect([statSync(join(root, "file")).gid, modeOf("file")]).toEqual([4000, "640"]);
  },
);

test.each([
  ["that has the group and the mode is left alone", 0o770, 0, []],
  ["of another group is given the shared one", 0o770, 1, ["chown"]],
  ["that is open to all users keeps its group", 0o777, 1, []],
])("a subdirectory %s", async (_, mode, gidOffset, expected) => {
  const path = join(root, "a");
  mkdirSync(path);
  for (const directory of [root, path]) chmodSync(directory, mode);
  const handle = await open(path);
  const prototype: FileHandle = Object.getPrototypeOf(handle);
  await handle.close();
  // Only root could really give the subdirectory any other group.
  const found = Object.assign(statSync(path), { gid: statSync(root).gid + gidOffset });
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(prototype, "stat").mockResolvedValue(found);
  const calls: string[] = [];
  for (const name of ["chown", "chmod"] as const)
    vi.spyOn(prototype, name).mockImplementation(async () => void calls.push(name));
  await shareWithGroup(root, path);
  expect(calls).toEqual(expected);
});

test("a path that another member has removed is skipped, but an unexpected error is passed on", async () => {
  chmodSync(root, 0o770);
  writeFileSync(join(root, "file"), "");
  await shareWithGroup(root, join(root, "removed"));
  await expect(shareWithGroup(root, join(root, "file/below"))).rejects.toMatchObject({ code: "ENOTDIR" });
});

test.runIf(process.platform === "linux")("sharing a file leaves no descriptor open", async () => {
  chmodSync(root, 0o770);
  writeFileSync(join(root, "file"), "");
  await shareWithGroup(root, join(root, "file"));
  expect(openDescriptors(root)).toHaveLength(0);
});
