// Tests etcdctl backup list on a directory with backups and other files, and saving and verifying a snapshot.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { create, toBinary } from "@bufbuild/protobuf";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { rpcpb } from "#proto";
import { NodeDisk } from "#storage";
import { FakeCluster } from "../../../src/client/testkit.js";
import { newMember } from "../../support/index.js";
import { runOurs, runOurUtl } from "./in-process.js";

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "etcdctl-backup-"));
  writeFileSync(join(folder, "etcd-c-20250102T030405Z.db"), "old");
  writeFileSync(join(folder, "etcd-c-20260102T030405Z.db"), "newer");
  writeFileSync(join(folder, "etcd-c-1.partial"), "begun");
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

const list = (...args: string[]) => runOurs({ args: ["backup", "list", ...args] });

test("lists backups, the newest first", async () => {
  const lines =
    "etcd-c-20260102T030405Z.db, 2026-01-02T03:04:05Z, 5, c\netcd-c-20250102T030405Z.db, 2025-01-02T03:04:05Z, 3, c\n";
  expect(await list(folder)).toEqual({ code: 0, stdout: lines, stderr: "" });
  expect(await runOurs({ args: ["backup", "list"], env: { ETCD_BACKUP_DIR: folder } })).toMatchObject({
    stdout: lines,
  });
  const env = { ETCD_BACKUP_DIR: "", ETCD_BACKUP_URL: folder };
  expect(await runOurs({ args: ["backup", "list"], env })).toMatchObject({ stdout: lines });
  const [newest] = JSON.parse((await list(folder, "-w", "json")).stdout);
  expect(newest).toEqual({
    name: "etcd-c-20260102T030405Z.db",
    clusterId: "c",
    madeAt: "2026-01-02T03:04:05Z",
    bytes: 5,
  });
  expect((await list(folder, "-w", "table")).stdout).toContain("CLUSTER ID");
});

test("a backup is copied if it is intact", async () => {
  const before = process.cwd();
  const here = mkdtempSync(join(tmpdir(), "etcdctl-here-"));
  onTestFinished(() => {
    process.chdir(before);
    rmSync(here, { recursive: true });
  });
  process.chdir(here);
  const pages = Buffer.alloc(4096, "page");
  const backup = Buffer.concat([pages, createHash("sha256").update(pages).digest()]);
  const name = "etcd-d-20260102T030405Z.db";
  writeFileSync(join(folder, name), backup);
  const get = (...args: string[]) => runOurs({ args: ["backup", "get", ...args] });
  expect(await get(name, folder)).toEqual({ code: 0, stdout: `Backup saved at ${name}\n`, stderr: "" });
  expect(readFileSync(name).equals(backup)).toBe(true);
  expect(await get(name, folder)).toMatchObject({
    code: 6,
    stderr: `Error: ${name} already exists in the current directory\n`,
  });

  rmSync(name);
  backup[0] ^= 1;
  writeFileSync(join(folder, name), backup);
  expect(await get(name, folder)).toMatchObject({
    code: 6,
    stderr: expect.stringContaining("expected sha256"),
  });
  rmSync(join(folder, name));
  expect(await get(name, folder)).toMatchObject({ code: 6, stderr: expect.stringContaining("no such file") });
  expect(await get("../x.db", folder)).toMatchObject({ code: 128 });
  expect(readdirSync(here)).toEqual([]);
});

test("says what is wrong with the directory or the format", async () => {
  expect(await list()).toMatchObject({ code: 128, stdout: "" });
  const missing = await list(join(folder, "none"));
  expect([missing.code, missing.stderr]).toEqual([
    6,
    expect.stringContaining(
      `cannot list the backups: open ${join(folder, "none")}: no such file or directory`,
    ),
  ]);
  expect(await list(folder, "-w", "fields")).toMatchObject({ code: 4, stdout: "" });
});

test("a saved snapshot is verified, and a corrupt one fails with its reason", async () => {
  const etcd = await newMember("embedded").start();
  const file = join(folder, "saved.db");
  const ctl = (...args: string[]) => runOurs({ args: ["--endpoints", etcd.endpoint, ...args] });
  await ctl("put", "greeting", "hello");
  expect(await ctl("snapshot", "save", file)).toMatchObject({ code: 0, stderr: "" });
  const [pipe, link] = [join(folder, "pipe"), join(folder, "latest.db")];
  execFileSync("mkfifo", [pipe]);
  expect(await ctl("snapshot", "save", pipe)).toMatchObject({
    code: 5,
    stderr: `Error: ${pipe} is not a file, and would be replaced by one\n`,
  });
  symlinkSync(file, link);
  expect(await ctl("snapshot", "save", link)).toMatchObject({ code: 0, stderr: "" });
  expect([lstatSync(pipe).isFIFO(), lstatSync(link).isSymbolicLink()]).toEqual([true, true]);
  await etcd.destroy();
  expect(await runOurUtl("snapshot", "verify", file)).toEqual({
    code: 0,
    stdout: "2, 1, 0, 1\n",
    stderr: "",
  });
  const json = (await runOurUtl("snapshot", "verify", file, "-w", "json")).stdout;
  expect(JSON.parse(json)).toEqual({ revision: 2, totalKey: 1, users: 0, members: 1 });

  const bytes = readFileSync(file);
  bytes[bytes.indexOf("hello")] ^= 1;
  writeFileSync(file, bytes);
  const damaged = await runOurUtl("snapshot", "verify", file);
  expect(damaged).toMatchObject({
    code: 1,
    stdout: "",
    stderr: expect.stringContaining("expected sha256 ["),
  });
  expect(await runOurUtl("snapshot", "verify", join(folder, "none"))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("no such file or directory"),
  });
});

test("a snapshot that is corrupted in transit does not get its final name", async () => {
  const member = new FakeCluster();
  const file = join(folder, "on-its-way.db");
  const saving = runOurs({ args: ["--endpoints=127.0.0.1:1", "snapshot", "save", file] }, member);
  await expect.poll(() => member.streams.length).toBe(1);
  const pages = Buffer.alloc(4096, "page");
  const sum = createHash("sha256").update(pages).digest();
  pages[0] ^= 1;
  const [{ observer }] = member.streams;
  const response = create(rpcpb.SnapshotResponseSchema, { blob: Buffer.concat([pages, sum]) });
  observer.onMessage(toBinary(rpcpb.SnapshotResponseSchema, response));
  observer.onEnd(undefined);
  expect(await saving).toMatchObject({
    code: 5,
    stdout: "",
    stderr: expect.stringContaining("corrupted in transit: expected sha256 ["),
  });
  expect(readdirSync(folder).filter((name) => name.startsWith("on-its-way"))).toEqual([]);
});

test("a snapshot does not take the unfinished file of a second save for its own", async () => {
  const file = join(folder, "overlapping.db");
  writeFileSync(file, "earlier");
  const pages = Buffer.alloc(4096, "page");
  const blob = Buffer.concat([pages, createHash("sha256").update(pages).digest()]);
  const begin = async () => {
    const member = new FakeCluster();
    const saving = runOurs({ args: ["--endpoints=127.0.0.1:1", "snapshot", "save", file] }, member);
    await expect.poll(() => member.streams.length).toBe(1);
    return () => {
      const [{ observer }] = member.streams;
      observer.onMessage(
        toBinary(rpcpb.SnapshotResponseSchema, create(rpcpb.SnapshotResponseSchema, { blob })),
      );
      observer.onEnd(undefined);
      return saving;
    };
  };
  const [finishFirst, finishSecond] = [await begin(), await begin()];
  expect(await finishFirst()).toMatchObject({ code: 5, stderr: expect.stringContaining("has replaced") });
  expect(readFileSync(file, "utf8")).toBe("earlier");
  expect((await finishSecond()).code).toBe(0);
  expect(readFileSync(file)).toEqual(blob);
});

test("a snapshot that a signal interrupts leaves no file", async () => {
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  onTestFinished(() => kill.mockRestore());
  const member = new FakeCluster();
  const file = join(folder, "broken-off.db");
  const saving = runOurs({ args: ["--endpoints=127.0.0.1:1", "snapshot", "save", file] }, member);
  await expect.poll(() => member.streams.length).toBe(1);
  const left = (): string[] => readdirSync(folder).filter((name) => name.startsWith("broken-off"));
  expect(left()).toEqual(["broken-off.db.part"]);
  process.emit("SIGTERM", "SIGTERM");
  expect(left()).toEqual([]);
  expect(kill).toHaveBeenCalledWith(process.pid, "SIGTERM");
  member.streams[0].observer.onEnd(undefined);
  expect((await saving).code).toBe(5);
});

test("snapshot save and backup get fsync the directory of their output", async () => {
  const member = await newMember("embedded", []).start();
  const [before, here] = [process.cwd(), mkdtempSync(join(folder, "output-"))];
  const name = "etcd-e-20260102T030405Z.db";
  const syncDirectory = vi.spyOn(NodeDisk.prototype, "syncDirectory");
  onTestFinished(() => {
    syncDirectory.mockRestore();
    process.chdir(before);
    return member.destroy();
  });
  await runOurs({ args: ["--endpoints", member.endpoint, "snapshot", "save", join(folder, name)] });
  expect(syncDirectory).toHaveBeenCalledWith(folder);
  process.chdir(here);
  expect(await runOurs({ args: ["backup", "get", name, folder] })).toMatchObject({ code: 0 });
  expect(syncDirectory).toHaveBeenCalledWith(".");
});
