// Tests the data directory: what is created, what is rejected and with which message, and who may use it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { DiskError, type Logger, SeededRandom, SILENT, utf8 } from "#base";
import { recordingLogger, testDirectory, until } from "#testing";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { DataDirError, dataDirPaths, isRestoreLeftover, openDataDir, restartCachePaths } from "./datadir.js";
import { openLocked } from "./disk/flock.js";
import { NodeDisk } from "./disk/node-disk.js";
import { IS_LINUX, trace, writeFile } from "./testkit.js";
import { Wal } from "./wal/index.js";

const temporary = fs.mkdtempSync(path.join(os.tmpdir(), "datadir-test-"));
afterAll(() => fs.rmSync(temporary, { recursive: true }));

async function refusal(work: Promise<unknown>): Promise<string> {
  try {
    await work;
  } catch (error) {
    if (error instanceof DataDirError) return error.message;
    throw error;
  }
  return "";
}

function recorder(): { logger: Logger; lines: string[] } {
  const lines: string[] = [];
  const warn: Logger["warn"] = (message, fields) => lines.push(`${message} ${JSON.stringify(fields)}`);
  return { logger: { ...SILENT, warn }, lines };
}

describe("on real files", () => {
  const disk = new NodeDisk();

  test.for(["member", "member/snap", "wal"])(
    "no file changes in a directory that has replaced %s",
    async (name) => {
      const root = fs.mkdtempSync(path.join(temporary, "replaced-"));
      const opened = await openDataDir(disk, { dataDir: root, walDir: `${root}/wal` });
      fs.mkdirSync(opened.walDirectory);
      await opened.pinWal();
      const [directory, file] = [`${root}/${name}`, `${root}/${name}/file`];
      fs.renameSync(directory, `${root}/former`);
      await disk.remove(file);
      fs.mkdirSync(directory);
      fs.writeFileSync(file, "other data");
      for (const call of [
        () => disk.open(file, "w+"),
        () => disk.openDirect(file),
        () => disk.rename(file, `${file}.new`),
        () => disk.remove(file),
        () => disk.removeTree(file),
      ])
        await expect(call()).rejects.toThrow(`${directory} was replaced or mounted over`);
      expect(fs.readFileSync(file, "utf8")).toBe("other data");
      await opened.release();
      await disk.remove(file);
    },
  );

  test("the directory is created with private permissions, and can be reused after its release", async () => {
    const dataDir = path.join(temporary, "new/deep/m1.etcd");
    const opened = await openDataDir(disk, { dataDir });
    expect(opened.hasWal).toBe(false);
    for (const directory of [dataDir, opened.memberDirectory, opened.snapDirectory]) {
      expect(fs.statSync(directory).mode & 0o777).toBe(0o700);
    }
    const wal = await Wal.create(disk, opened.walDirectory, utf8("m"), { segmentBytes: 4096 });
    await wal.close();
    expect(fs.statSync(opened.walDirectory).mode & 0o777).toBe(0o700);
    for (const name of fs.readdirSync(opened.walDirectory)) {
      expect(fs.statSync(path.join(opened.walDirectory, name)).mode & 0o777).toBe(0o600);
    }
    expect(await refusal(openDataDir(disk, { dataDir }))).toBe(
      `cannot access data directory: ${dataDir}: fileutil: file already locked: it is in use by another process; one data directory serves one running member`,
    );
    await opened.release();
    const again = await openDataDir(disk, { dataDir });
    expect(again.hasWal).toBe(true);
    await again.release();
    expect(fs.readdirSync(opened.memberDirectory).sort()).toEqual([".lock", "snap", "wal"]);
  });

  test("wider permissions cause only a warning, and are not changed", async () => {
    const dataDir = path.join(temporary, "wide");
    fs.mkdirSync(dataDir);
    fs.chmodSync(dataDir, 0o775);
    fs.mkdirSync(path.join(dataDir, "stranger"));
    const { logger, lines } = recorder();
    await (await openDataDir(disk, { dataDir, logger })).release();
    expect(lines[0]).toContain("check file permission");
    expect(lines[0]).toContain(String.raw`exist, but the permission is \"drwxrwxr-x\". The recommended`);
    expect(lines[1]).toContain("found invalid file under data directory");
    expect(fs.statSync(dataDir).mode & 0o777).toBe(0o775);
  });

  test("a file in its place is rejected, and so is a directory with both member and proxy", async () => {
    const file = path.join(temporary, "file");
    fs.writeFileSync(file, "");
    expect(await refusal(openDataDir(disk, { dataDir: file }))).toBe(
      `cannot access data directory: mkdir ${file}: not a directory`,
    );
    expect(await refusal(openDataDir(disk, { dataDir: `${file}/below` }))).toContain(": not a directory");
    const both = path.join(temporary, "both");
    fs.mkdirSync(path.join(both, "member"), { recursive: true });
    fs.mkdirSync(path.join(both, "proxy"));
    expect(await refusal(openDataDir(disk, { dataDir: both }))).toBe(
      "invalid datadir; both member and proxy directories exist",
    );
  });

  test("two members may not share a WAL directory", async () => {
    const walDir = path.join(temporary, "wals/shared");
    const first = await openDataDir(disk, { dataDir: path.join(temporary, "one"), walDir });
    expect(
      await refusal(openDataDir(disk, { dataDir: path.join(temporary, "two"), walDir: `${walDir}/` })),
    ).toContain("fileutil: file already locked");
    await first.release();
    const second = await openDataDir(disk, { dataDir: path.join(temporary, "two"), walDir });
    await second.release();
  });

  test.runIf(process.platform === "linux")(
    "a WAL directory in an unwritable parent is locked",
    async ({ onTestFinished }) => {
      const parent = fs.mkdtempSync(path.join(os.tmpdir(), "datadir-parent-"));
      onTestFinished(() => fs.rmSync(parent, { recursive: true }));
      const [dataDir, walDir, uid] = [`${parent}/data`, `${parent}/wal`, process.geteuid!()];
      for (const directory of [dataDir, walDir]) {
        fs.mkdirSync(directory);
        fs.chownSync(directory, uid || 4321, -1);
      }
      const open = (): ReturnType<typeof openDataDir> => {
        fs.chmodSync(parent, 0o555);
        process.seteuid!(uid || 4321);
        return openDataDir(disk, { dataDir, walDir }).finally(() => {
          process.seteuid!(uid);
          fs.chmodSync(parent, 0o755);
        });
      };
      const opened = await open();
      // These are the attempts of an earlier release, and of this one from another container.
      expect(await disk.lock(`${walDir}.lock`)).toBeUndefined();
      expect(openLocked(walDir, "exclusive", fs.constants.O_RDONLY)).toBeUndefined();
      await opened.release();
      // An earlier release may hold a file that this user cannot open.
      fs.writeFileSync(`${walDir}.lock`, "", { mode: 0 });
      expect(await refusal(open())).toContain("wal.lock: permission denied");
    },
  );

  test.runIf(process.platform === "linux")(
    "an etcd that holds its own lock on the database is noticed",
    async () => {
      const dataDir = path.join(temporary, "foreign");
      fs.mkdirSync(path.join(dataDir, "member/snap"), { recursive: true });
      const database = path.join(dataDir, "member/snap/db");
      fs.writeFileSync(database, "");
      const child = spawn("flock", [database, "sleep", "30"], { stdio: "ignore" });
      const isThere = await new Promise((resolve) => {
        child.once("spawn", () => resolve(true));
        child.once("error", () => resolve(false));
      });
      if (!isThere) return;
      const { ino } = fs.statSync(database);
      await until(() => fs.readFileSync("/proc/locks", "latin1").includes(`:${ino} `));
      expect(await refusal(openDataDir(disk, { dataDir }))).toContain(`it is in use by process ${child.pid}`);
      child.kill();
    },
  );
});

describe("in memory", () => {
  test("errors carry the system's message and leave nothing locked", async () => {
    const reasons = new Set<string>();
    for (let n = 1; n < 30; n++) {
      const disk = new FaultyDisk();
      disk.failAt(n, n % 2 === 0 ? "EROFS" : "ENOSPC");
      const message = await refusal(openDataDir(disk, { dataDir: "/d" }));
      if (message !== "") reasons.add(message.replace(/^([^:]*): .*: /, "$1: "));
      disk.plan = () => ({});
      if (message !== "") await (await openDataDir(disk, { dataDir: "/d" })).release();
    }
    expect([...reasons].sort()).toEqual([
      "cannot access data directory: no space left on device",
      "cannot access data directory: read-only file system",
      "cannot access member directory: no space left on device",
      "cannot access member directory: read-only file system",
      "cannot write to WAL directory: read-only file system",
      "failed to create snapshot directory: no space left on device",
      "failed to create snapshot directory: read-only file system",
    ]);
  });

  test("only the error for a directory that is in use says that a retry can succeed", async () => {
    const disk = new FaultyDisk();
    const opened = await openDataDir(disk, { dataDir: "/d" });
    await expect(openDataDir(disk, { dataDir: "/d" })).rejects.toMatchObject({ isInUse: true });
    await opened.release();
    disk.plan = () => ({ fail: "EACCES" });
    await expect(openDataDir(disk, { dataDir: "/d" })).rejects.toMatchObject({ isInUse: false });
  });

  test("a separate WAL directory that cannot be locked leaves nothing locked", async () => {
    const disk = new FaultyDisk();
    const options = { dataDir: "/d", walDir: "/w/wal" };
    disk.plan = ({ path: file }) => (file === "/w/wal.lock" ? { fail: "EACCES" } : {});
    expect(await refusal(openDataDir(disk, options))).toContain("permission denied");
    disk.plan = () => ({});
    await (await openDataDir(disk, options)).release();
  });

  test("an unwritable WAL is rejected, and one that an operator has moved to wal.tmp is kept", async () => {
    const disk = new FaultyDisk();
    await disk.makeDirectory("/d/member/wal.tmp");
    const wal = await Wal.create(disk, "/d/member/wal", utf8("m"), { segmentBytes: 4096 });
    await wal.close();
    await disk.makeDirectory("/d/member/wal.tmp");
    disk.plan = ({ path: file }) => (file === "/d/member/wal/.touch" ? { fail: "EACCES" } : {});
    expect(await refusal(openDataDir(disk, { dataDir: "/d" }))).toBe(
      "cannot write to WAL directory: open /d/member/wal/.touch: permission denied",
    );
    disk.plan = () => ({});
    await openDataDir(disk, { dataDir: "/d" });
    expect(await disk.list("/d/member")).toEqual(["snap", "wal", "wal.tmp"]);
  });

  test("the created directories survive a crash", async () => {
    for (let seed = 0; seed < 20; seed++) {
      const disk = new FaultyDisk();
      await openDataDir(disk, { dataDir: "/a/b/d" });
      const image = disk.crash(new SeededRandom(seed));
      expect(await image.list("/a/b/d/member")).toEqual(["snap"]);
    }
  });

  test("directories that an interrupted start made without an fsync survive a power loss", async () => {
    for (let seed = 0; seed < 20; seed++) {
      const disk = new FaultyDisk();
      await disk.makeDirectory("/a/b/d/member/snap");
      await disk.makeDirectory("/w/x");
      await openDataDir(disk, { dataDir: "/a/b/d", walDir: "/w/x/wal" });
      const image = disk.crash(new SeededRandom(seed));
      expect(await image.list("/a/b/d/member")).toContain("snap");
      expect(await image.list("/w")).toEqual(["x"]);
    }
  });

  test.each(["EACCES", "EROFS", "EINVAL"])(
    "a parent whose fsync fails with %s is tolerated",
    async (fail) => {
      const disk = new FaultyDisk();
      await disk.makeDirectory("/a/d");
      disk.plan = ({ path: file }) => (file === "/a" ? { fail } : {});
      expect(await refusal(openDataDir(disk, { dataDir: "/a/d" }))).toBe("");
    },
  );
});

const inUse = (directory: string, owner = "another process"): string =>
  `cannot access data directory: ${directory}: fileutil: file already locked: it is in use by ${owner}; one data directory serves one running member`;

describe("names", () => {
  test("trailing slashes are dropped", () => {
    expect(dataDirPaths("/d/", "/w//")).toEqual({ member: "/d/member", wal: "/w", snap: "/d/member/snap" });
  });

  test("the files that speed up a restart are in the member directory", () => {
    expect(restartCachePaths("/m")).toEqual({ index: "/m/keys.index", heads: "/m/keys.heads" });
  });

  test("only the exact temporary names of a restore count as its leftovers", () => {
    const leftovers = ["restore.tmp-0123abcd", "member.tmp-0123abcd", "snapshot.tmp-0123abcd"];
    const others = ["old-member.tmp-0123abcd", "member.tmp-0123abcd.bak", "member.tmp-0", "db.tmp-0123abcd"];
    expect([...leftovers, ...others].filter(isRestoreLeftover)).toEqual(leftovers);
  });
});

describe("the contents of an existing directory", () => {
  /** Returns the reason for a rejection, and the log. */
  async function openWith(names: string[], mode = 0o700): Promise<[string, unknown[]]> {
    const [disk, { logger, lines }] = [new FaultyDisk(), recordingLogger()];
    await disk.makeDirectory("/d", mode);
    for (const name of names) await disk.makeDirectory(`/d/${name}`);
    return [await refusal(openDataDir(disk, { dataDir: "/d", logger })), lines];
  }

  test.each(["member", "proxy"])("%s alone causes no warning", async (name) => {
    expect(await openWith([name])).toEqual(["", []]);
  });

  test("an unfinished restore keeps the member from starting without its data", async () => {
    expect(await openWith(["member.tmp-0123abcd", "notes", "restore.tmp-0123abcd"])).toEqual([
      "a restore into /d has not finished: wait for it, or run it again if it was killed. To start without its data, delete member.tmp-0123abcd and restore.tmp-0123abcd there",
      [],
    ]);
  });

  test("the leftover of a restore beside a member directory causes only a warning", async () => {
    const filename = "restore.tmp-0123abcd";
    expect(await openWith(["member", filename])).toEqual([
      "",
      [["warn", "found invalid file under data directory", { filename, "data-dir": "/d" }]],
    ]);
  });

  test("the warning about permissions has etcd's text", async () => {
    const error =
      'directory "/d" exist, but the permission is "drwxr---wx". The recommended permission is "drwx------" to prevent possible unprivileged access to the data';
    expect(await openWith([], 0o743)).toEqual(["", [["warn", "check file permission", { error }]]]);
  });
});

describe("errors", () => {
  test("a file system without locks is reported with the remedy, and the disk's error is the cause", async () => {
    const disk = new FaultyDisk();
    const cause = new DiskError("ENOLCK", "lock", "/d/member/.lock", new Error("install util-linux"));
    disk.lock = () => Promise.reject(cause);
    const message = "cannot access data directory: lock /d/member/.lock: install util-linux";
    await expect(openDataDir(disk, { dataDir: "/d" })).rejects.toMatchObject({
      name: "DataDirError",
      message,
      cause,
    });
  });

  test("an error that does not come from the disk is passed on unchanged", async () => {
    const [disk, error] = [new FaultyDisk(), new TypeError("a bug")];
    disk.list = () => Promise.reject(error);
    await expect(openDataDir(disk, { dataDir: "/d" })).rejects.toBe(error);
  });

  test("the ancestors are fsynced only for a directory that existed, and an I/O error there is reported", async () => {
    const disk = new FaultyDisk();
    await disk.makeDirectory("/a");
    const syncs = trace(disk, "syncdir");
    await (await openDataDir(disk, { dataDir: "/a/d" })).release();
    expect(syncs).not.toContain("syncdir /");
    disk.plan = ({ kind, path: file }) => (kind === "syncdir" && file === "/" ? { fail: "EIO" } : {});
    expect(await refusal(openDataDir(disk, { dataDir: "/a/d" }))).toBe(
      "cannot access data directory: syncdir /: input/output error",
    );
  });
});

describe("locks", () => {
  test.each([
    ["inside the member directory needs no lock of its own", "/d/member/log", []],
    ["elsewhere is locked, together with a file beside it", "/w", [["/w.lock", "/w"]]],
  ])("a WAL directory %s", async (_, walDir, expected) => {
    const disk = new FaultyDisk();
    const lock = vi.spyOn(disk, "lock");
    await openDataDir(disk, { dataDir: "/d", walDir });
    expect(lock.mock.calls).toEqual([["/d/member/.lock", undefined], ...expected]);
  });

  test.each([
    ["/d", "/d"],
    ["/other", "/w"],
  ])("a second member in %s is told that %s is in use", async (dataDir, taken) => {
    const disk = new FaultyDisk();
    await openDataDir(disk, { dataDir: "/d", walDir: "/w" });
    expect(await refusal(openDataDir(disk, { dataDir, walDir: "/w" }))).toBe(inUse(taken));
  });

  /** A real disk whose locks are only recorded, on a file system that cannot pin directories. */
  function diskWithoutLocks() {
    const released: string[] = [];
    const lock = async (file: string) => ({ release: async () => void released.push(path.basename(file)) });
    const disk: NodeDisk = Object.assign(new NodeDisk(), {
      lock,
      lockDatabase: lock,
      pin: async () => undefined,
      syncDirectory: async () => {},
    });
    return { disk, released, dataDir: testDirectory() };
  }

  test("the database is released with the snap directory, before the data directory", async () => {
    const { disk, released, dataDir } = diskWithoutLocks();
    const opened = await openDataDir(disk, { dataDir });
    await opened.releaseSnap();
    expect(released).toEqual(["db"]);
    await opened.release();
    expect(released).toEqual(["db", ".lock"]);
  });

  test("a database that is locked by an invisible process is in use", async () => {
    const { disk, released, dataDir } = diskWithoutLocks();
    disk.lockDatabase = async () => undefined;
    expect([await refusal(openDataDir(disk, { dataDir })), released]).toEqual([inUse(dataDir), [".lock"]]);
  });

  test.each(["lockDatabase", "pin"] as const)("a failure of %s rejects the directory", async (call) => {
    const { disk, dataDir } = diskWithoutLocks();
    disk[call] = () => Promise.reject(new DiskError("EACCES", "open", "/file"));
    expect(await refusal(openDataDir(disk, { dataDir }))).toBe(
      "cannot access data directory: open /file: permission denied",
    );
  });

  test.runIf(IS_LINUX)("an etcd that has locked a WAL segment is named", async () => {
    const { disk, dataDir } = diskWithoutLocks();
    const walDir = testDirectory();
    const segment = `${walDir}/0000000000000000-0000000000000000.wal`;
    await writeFile(disk, segment);
    const etcd = spawn("flock", [segment, "sh", "-c", "echo locked; read line"]);
    onTestFinished(() => void etcd.stdin.end());
    await once(etcd.stdout, "data");
    expect(await refusal(openDataDir(disk, { dataDir, walDir }))).toBe(inUse(dataDir, `process ${etcd.pid}`));
  });
});
