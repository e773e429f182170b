// Tests where a member finds the files of its package.

import { setEnvironmentData } from "node:worker_threads";
import { expect, onTestFinished, test } from "vitest";
import { readBundleFile } from "./package-files.js";

test("a file of the bundle comes from the copy that was kept, or else from the package", () => {
  const kept = new SharedArrayBuffer(4);
  Buffer.from(kept).write("kept");
  setEnvironmentData("etcd-ts/hash-worker.js", kept);
  onTestFinished(() => setEnvironmentData("etcd-ts/hash-worker.js", undefined));
  expect(readBundleFile("hash-worker.js")).toBe("kept");
  expect(readBundleFile("commit-worker.js")).toContain("commits run in a worker thread");
});
