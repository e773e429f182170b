// Tests log files on the real disk, both when the member rotates them and when another process renames them.

import { execFileSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { defaultConfig } from "#config";
import { checkConfig, Etcd } from "#embed";
import { until } from "#testing";
import { BackgroundSink } from "./background-sink.js";
import { LogFile, logFiles, parseRotation } from "./log-file.js";

let folder: string;
let path: string;

beforeEach(() => {
  folder = mkdtempSync(join(realpathSync(tmpdir()), "log-file-"));
  path = join(folder, "etcd.log");
});

afterEach(() => rmSync(folder, { recursive: true }));

const ROTATION = { maxBytes: 100, maxAgeMs: 0, maxBackups: 2, isLocalTime: false, compresses: true };
const LINE = `${"x".repeat(59)}\n`;

test.runIf(process.platform === "linux")("a server that has stopped keeps no log file open", async () => {
  const settings = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], logOutputs: [path] };
  const etcd = await Etcd.start(settings, { memory: true });
  const openFiles = (): string[] =>
    readdirSync("/proc/self/fd").flatMap((fd) => {
      const file = `/proc/self/fd/${fd}`;
      return existsSync(file) ? [readlinkSync(file)] : [];
    });
  expect(openFiles()).toContain(path);
  await etcd.stop();
  const signal = AbortSignal.abort(new Error("ended"));
  await expect(Etcd.start(settings, { memory: true, signal })).rejects.toThrow("ended");
  const peerTls = { ...defaultConfig().peerTls, certFile: "no.crt", keyFile: "no.key" };
  await expect(Etcd.start({ ...settings, peerTls }, { memory: true })).rejects.toThrow("no.crt");
  expect(openFiles()).not.toContain(path);
  etcd.logger.error("too late");
  expect(readFileSync(path, "utf8")).not.toContain("too late");
});

test("rotates before a line would exceed the size limit, compresses, and keeps the newest files", async () => {
  const file = new LogFile(path, ROTATION);
  for (let i = 0; i < 5; i++) {
    file.write(i + LINE);
    await file.settle();
    // The time in the names has milliseconds.
    const rotated = Date.now();
    await until(() => Date.now() > rotated);
  }
  const names = readdirSync(folder).sort();
  expect(names).toEqual([
    expect.stringMatching(/^etcd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log\.gz$/),
    expect.stringMatching(/^etcd-.*\.log\.gz$/),
    "etcd.log",
  ]);
  expect(readFileSync(path, "utf8")).toBe(`4${LINE}`);
  expect(gunzipSync(readFileSync(join(folder, names[1]))).toString()).toBe(`3${LINE}`);
});

test("a start deletes old files, and finishes the compressions of an earlier run", async () => {
  const [old, truncated, drafted] = [1, 2, 3].map((day) => `etcd-2020-01-0${day}T00-00-00.000.log`);
  const other = ".etcd-audit-2020-01-01T00-00-00.000.log.0123abcd.partial";
  for (const name of [old, truncated, `${truncated}.gz`, drafted, `.${drafted}.0123abcd.partial`, other])
    writeFileSync(join(folder, name), name);
  await new LogFile(path, ROTATION).settle();
  expect(readdirSync(folder).sort()).toEqual([other, `${truncated}.gz`, `${drafted}.gz`, "etcd.log"]);
  for (const name of [truncated, drafted])
    expect(gunzipSync(readFileSync(join(folder, `${name}.gz`))).toString()).toBe(name);
});

test("a maxage beyond the range of dates does not turn off maxbackups", async () => {
  const file = new LogFile(path, {
    ...parseRotation('{"maxage": 2147483647, "maxbackups": 1}'),
    maxBytes: 100,
  });
  for (let i = 0; i < 4; i++) file.write(LINE);
  await file.settle();
  file.close();
  expect(readdirSync(folder)).toHaveLength(2);
});

test("after a rotation by a clock that was ahead, the newest files are still kept", async () => {
  vi.useFakeTimers({ toFake: ["Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const rotation = { ...ROTATION, maxBackups: 1, compresses: false };
  const rotateOn = async (file: LogFile, day: string): Promise<string[]> => {
    vi.setSystemTime(`${day}T00:00:00Z`);
    file.write(LINE);
    await file.settle();
    return readdirSync(folder)
      .flatMap((name) => /\d{4}-\d\d-\d\d/.exec(name) ?? [])
      .sort();
  };
  const first = new LogFile(path, rotation);
  first.write(LINE);
  await rotateOn(first, "2031-01-01");
  expect(await rotateOn(first, "2030-01-01")).toEqual(["2030-01-01", "2031-01-01"]);
  first.close();
  const second = new LogFile(path, rotation);
  expect(await rotateOn(second, "2030-01-02")).toEqual(["2030-01-02", "2031-01-01"]);
  expect(await rotateOn(second, "2031-01-02")).toEqual(["2031-01-02"]);
  second.close();
});

test("never rotates a pipe", () => {
  execFileSync("mkfifo", [path]);
  const reader = openSync(path, "r+");
  const file = new LogFile(path, ROTATION);
  for (let i = 0; i < 3; i++) file.write(LINE);
  expect(readdirSync(folder)).toEqual(["etcd.log"]);
  closeSync(reader);
});

test("counts the bytes that an earlier run has written", async () => {
  new LogFile(path, ROTATION).write(LINE);
  const file = new LogFile(path, ROTATION);
  file.write(LINE);
  await file.settle();
  expect(readFileSync(path, "utf8")).toBe(LINE);
});

test("rotates to a new file, and makes its directory, when another program has removed the old one", async () => {
  path = join(folder, "logs/etcd.log");
  expect(() => new LogFile(path)).toThrow("no such file or directory");
  const file = new LogFile(path, ROTATION);
  file.write(`1${LINE}`);
  rmSync(join(folder, "logs"), { recursive: true });
  file.write(`2${LINE}`);
  await file.settle();
  expect(readFileSync(path, "utf8")).toBe(`2${LINE}`);
});

test("continues in a new file after the old one was renamed", () => {
  const file = new LogFile(path);
  file.write("one\n");
  renameSync(path, `${path}.1`);
  file.write("two\n");
  file.reopen();
  file.write("three\n");
  expect([readFileSync(`${path}.1`, "utf8"), readFileSync(path, "utf8")]).toEqual(["one\ntwo\n", "three\n"]);
});

test("a running member reopens its idle log without a system call on the event loop", async () => {
  const sink = new BackgroundSink(new LogFile(path), () => {});
  renameSync(path, `${path}.1`);
  sink.reopen();
  expect(existsSync(path)).toBe(false);
  await until(() => existsSync(path));
  sink.close();
});

test.runIf(existsSync("/proc/self"))("a rotating log fails if its directory cannot be created", () => {
  expect(() => new LogFile("/proc/none/etcd.log", ROTATION)).toThrow("/proc/none");
});

test("the keys of a rotation configuration are case-insensitive", () => {
  const { maxBytes, maxBackups, maxAgeMs } = parseRotation('{"MaxSize": 5, "maxBackups": 3, "maxage": null}');
  expect([maxBytes, maxBackups, maxAgeMs]).toEqual([5 * 1024 * 1024, 3, 0]);
});

test("a negative maxsize means no limit, and not a rotation at every line", () => {
  expect(parseRotation('{"maxsize": -1}').maxBytes).toBe(Number.POSITIVE_INFINITY);
});

test("a log file may be given as a URL", () => {
  const outputs = ["stderr", "file:///var/a%20b.log", "file://localhost/c.log", "d%20.log"];
  expect(logFiles(outputs)).toEqual(["/var/a b.log", "/c.log", "d%20.log"]);
});

describe("an invalid rotation configuration is rejected", () => {
  test.each([
    [["default"], "{}", "--log-outputs requires a single file path when --log-rotate-config-json is defined"],
    [
      ["a.log", "b.log"],
      "{}",
      "--log-outputs requires a single file path when --log-rotate-config-json is defined",
    ],
    [["a.log"], "{", "improperly formatted log rotation config: "],
    [["a.log"], '{"maxsize": "100"}', 'invalid log rotation config: maxsize must be a number, not "100"'],
  ])("%s %s", (logOutputs, logRotation, message) => {
    const config = { ...defaultConfig(), enableLogRotation: true, logOutputs, logRotation };
    expect(() => checkConfig(config)).toThrow(message);
  });
});
