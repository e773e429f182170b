// Tests what a member and `etcdctl doctor` do when another program removes files from under the running member.

import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { until } from "#testing";
import { runOurs } from "../../test/e2e/cli/in-process.js";
import { Etcd } from "./etcd.js";

async function start() {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-test-lost-files-"));
  const urls = ["http://127.0.0.1:0"];
  const member = await Etcd.start({
    dataDir,
    listenClientUrls: urls,
    listenPeerUrls: urls,
    logLevel: "fatal",
  });
  onTestFinished(async () => {
    await member.stop();
    rmSync(dataDir, { recursive: true });
  });
  const env = { ETCDCTL_ENDPOINTS: `127.0.0.1:${member.clientPort()}` };
  const { kv } = member.client();
  return {
    dataDir,
    etcdctl: (...args: string[]) => runOurs({ args, env }),
    metrics: async () => (await fetch(`http://${env.ETCDCTL_ENDPOINTS}/metrics`)).text(),
    shell: (command: string) => execFileSync("sh", ["-c", command], { cwd: join(dataDir, "member") }),
    write: async (megabytes: number) => {
      for (let i = 0; i < megabytes; i++) await kv.put("key", "x".repeat(1 << 20));
    },
  };
}

test.each([
  "rm wal/*.wal",
  "for file in wal/*.wal; do cp $file copy; mv copy $file; done",
  "rm snap/db",
  "mv snap/db old; cp old snap/db",
])("doctor reports the loss after `%s`, and a snapshot still saves the data", async (command) => {
  const { dataDir, etcdctl, metrics, shell } = await start();
  expect(await etcdctl("doctor")).toMatchObject({ code: 0 });
  await expect
    .poll(metrics)
    .toMatch(/^etcd_disk_bytes_free\{directory="data"\} [1-9].*^etcd_disk_files_lost 0$/ms);
  shell(command);
  await expect.poll(metrics, { timeout: 20_000 }).toContain("\netcd_disk_files_lost 1\n");
  expect((await etcdctl("doctor")).stdout).toContain("were deleted");
  // A liveness probe must not restart the only member that has the data.
  expect(await etcdctl("endpoint", "health")).toMatchObject({ code: 0 });
  expect(await etcdctl("snapshot", "save", join(dataDir, "saved.db"))).toMatchObject({ code: 0 });
});

test("the preallocated WAL segment may be deleted, but not an older one that a restart needs", async () => {
  const { dataDir, etcdctl, shell, write } = await start();
  const prepared = () => [0, 1].some((round) => existsSync(join(dataDir, `member/wal/${round}.tmp`)));
  await write(30);
  await until(prepared, "a segment is preallocated");
  shell("mv wal/0000000000000000-* .");
  expect((await etcdctl("doctor")).stdout).toContain("were deleted");
  shell("mv *.wal wal; rm wal/*.tmp");
  await write(50);
  expect((await etcdctl("doctor")).stdout).not.toContain("were deleted");
}, 60_000);
