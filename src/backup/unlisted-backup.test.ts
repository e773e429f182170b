// Tests a member whose S3 location cannot hold its backups.

import { expect, onTestFinished, test, vi } from "vitest";
import { Etcd } from "#embed";
import { ZapShapedLogger } from "#observability";
import { until } from "#testing";
import { FakeBucket, httpError } from "./store/testkit.js";

const bucket = new FakeBucket();

vi.mock("./store/s3-client.js", async (original) => ({
  ...(await original<object>()),
  loadLibrary: () => bucket.library,
}));

test("a backup that the server does not list is reported as a failure", async () => {
  const { objects } = bucket;
  objects.set = (key, content) => Map.prototype.set.call(objects, key.replace(/^\//, ""), content);
  const lines: string[] = [];
  const logger = new ZapShapedLogger("info", "json", { write: (line) => void lines.push(line) });
  const config = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], backupUrl: "s3://b//etcd" };
  const member = await Etcd.start(config, { memory: true, logger });
  onTestFinished(() => member.stop());
  const outcome = (): string | undefined => lines.find((line) => line.includes('a backup"'));
  await until(() => outcome() !== undefined);
  expect(outcome()).toMatch(/but does not list it.*failed to save a backup/);
});

test.each(["s3://key:hidden@b/etcd", "s3://key:hid/hidden@b/etcd"])(
  "a member starts with the backup URL %s, and reports the remedy without the password",
  async (backupUrl) => {
    const listing = vi.spyOn(bucket.objects, "keys").mockImplementation(() => {
      throw httpError(400, `Invalid bucket in ${backupUrl}`);
    });
    onTestFinished(() => listing.mockRestore());
    const lines: string[] = [];
    const logger = new ZapShapedLogger("debug", "json", { write: (line) => void lines.push(line) });
    const config = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], backupUrl };
    const member = await Etcd.start({ ...config, backupContinuous: true }, { memory: true, logger });
    onTestFinished(() => member.stop());
    await until(() => lines.some((line) => line.includes("failed to archive writes")));
    expect(lines.join("")).toMatch(/AWS_SECRET_ACCESS_KEY instead.*--backup-url contains credentials/);
    expect(lines.join("")).toMatch(/s3:\/\/key:\*{3}@b\/etcd.*cannot carry credentials.*failed to archive/);
    expect(lines.join("")).not.toMatch(/:hid|hidden/);
    expect(listing.mock.calls.length > 0).toBe(backupUrl.includes("hid/"));
  },
);

test("a backup URL of another scheme is rejected without printing its password", async () => {
  await expect(Etcd.start({ backupUrl: "https://key:hid/den@host/b" }, { memory: true })).rejects.toThrow(
    'must be s3://BUCKET/PREFIX, not "https://key:***@host/b"',
  );
});
