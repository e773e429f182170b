// Tests the choice of a store, the classes of its errors, and the helpers that all stores share.

import { expect, test } from "vitest";
import { TimeoutError } from "./deadlines.js";
import {
  BackupFileError,
  type BackupStore,
  byName,
  directoryPrefix,
  isDenied,
  isTransient,
  openStore,
  withStore,
} from "./index.js";
import { httpError } from "./testkit.js";

test("only a location that starts with s3:// is a bucket, and any other is a directory", () => {
  expect(openStore("/backups/s3://").localPath("a")).toBe("/backups/s3:/a");
  // Which of the two errors this is depends on whether the SDK is installed.
  expect(() => openStore("s3:///etcd")).toThrow(/@aws-sdk\/client-s3|must have the form s3:/);
});

test("a store that was opened for one use is closed afterwards", async () => {
  const store: BackupStore = await withStore("/backups", async (opened) => opened);
  await expect(store.list("")).rejects.toThrow("the access to /backups was canceled");
});

const withCodes = (...codes: string[]): Error[] =>
  codes.map((code) => Object.assign(new Error(code), { code }));
const withStatuses = (...statuses: number[]): Error[] =>
  statuses.map((status) => httpError(status, `HTTP ${status}`));

const TRANSIENT = [
  new TimeoutError("no response"),
  ...withCodes("ECONNRESET", "ECONNREFUSED", "EPIPE", "ETIMEDOUT", "EHOSTUNREACH", "EAI_AGAIN"),
  ...withStatuses(429, 500, 502, 503, 504),
];
const DENIED = [...withCodes("EACCES", "EPERM"), ...withStatuses(403)];
const ERRORS = [
  ...TRANSIENT,
  ...DENIED,
  ...withCodes("ENOSPC"),
  ...withStatuses(404, 501),
  new Error("other"),
];

test("a missing response, an overloaded server and a failed one are transient", () => {
  expect(ERRORS.filter(isTransient)).toEqual(TRANSIENT);
});

test("a lack of permission is recognized in a directory and in a bucket", () => {
  expect(ERRORS.filter(isDenied)).toEqual(DENIED);
});

test("the error of a file names it, and has a cause only if there is one", () => {
  const cause = new Error("cause");
  expect(String(new BackupFileError("/b/f", "it is empty"))).toBe(
    "BackupFileError: cannot read /b/f: it is empty",
  );
  expect(new BackupFileError("/b/f", "")).not.toHaveProperty("cause");
  expect(new BackupFileError("/b/f", "", cause).cause).toBe(cause);
});

test("the prefix of a subdirectory ends in exactly one slash", () => {
  expect(["", "a", "a//"].map(directoryPrefix)).toEqual(["", "a/", "a/"]);
});

test("entries are ordered by their names, whatever the locale is", () => {
  const [upper, lower] = ["B", "a"].map((name) => ({ name, bytes: 0, isDirectory: false }));
  expect([byName(upper, lower), byName(lower, lower), byName(lower, upper)]).toEqual([-1, 0, 1]);
});
