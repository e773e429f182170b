// Tests a member whose S3 location cannot hold its backups.

import { expect, onTestFinished, test, vi } from "vitest";
import { Etcd } from "#embed";
import { ZapShapedLogger } from "#observability";
import { until } from "#testing";
import { FakeBucket } from "./store/testkit.js";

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

test.each(["s3://key:hidden@b/etcd", "https://key:hid/den@host/b"])(
  "the backup URL %s is rejected without printing its password",
  async (backupUrl) => {
    const error = await Etcd.start({ backupUrl }, { memory: true }).catch((thrown) => thrown);
    expect(error.message).toContain("cannot carry credentials");
    expect(error.message).not.toContain("hid");
  },
);
