// Tests a cluster of three members whose disks report that they are full, one after the other.

import { expect, onTestFinished, test, vi } from "vitest";
import { Client } from "#client";
import type { EtcdSettings } from "#config";
import { ErrNoSpace, PROBE_KEY } from "#proto";
import { MemoryDisk } from "#storage";
import { until } from "#testing";
import { runOurs } from "../../test/e2e/cli/in-process.js";
import { freePort } from "../../test/support/ports.js";
import { Etcd } from "./etcd.js";

/** Five of these fill a WAL segment of a member in memory. */
const VALUE = "x".repeat(250_000);

test("a full disk stops writes only when the other members have no quorum with free space", async () => {
  const urls = (await Promise.all([freePort(), freePort(), freePort()])).map(
    (port) => `http://127.0.0.1:${port}`,
  );
  const freeBytes = urls.map(() => 2 ** 40);
  const checkWritable = vi.fn(async () => {});
  const members = await Promise.all(
    urls.map((url, i) => {
      const memoryDisk = Object.assign(new MemoryDisk(), {
        freeBytes: async () => freeBytes[i],
        checkWritable,
      });
      const settings: EtcdSettings = {
        name: `m${i}`,
        listenClientUrls: ["http://127.0.0.1:0"],
        listenPeerUrls: [url],
        initialAdvertisePeerUrls: [url],
        initialCluster: urls.map((one, j) => `m${j}=${one}`).join(),
        logLevel: "fatal",
      };
      return Etcd.start(settings, { memory: true, memoryDisk });
    }),
  );
  onTestFinished(async () => void (await Promise.all(members.map((member) => member.stop()))));
  const clients = members.map((member) => member.client());
  const leaderId = async (): Promise<bigint> => (await clients[0].maintenance.status()).leader;
  const first = await leaderId();
  const ids = await Promise.all(
    clients.map(async (client) => (await client.maintenance.status()).header.memberId),
  );
  const leader = ids.indexOf(first);
  const other = (leader + 1) % 3;
  const alarms = async (): Promise<number> => (await clients[leader].maintenance.alarms()).alarms.length;

  // No file has had to grow yet.
  const idle = { ETCDCTL_ENDPOINTS: `127.0.0.1:${members[leader].clientPort()}` };
  const idleHealth = () => runOurs({ args: ["endpoint", "health"], env: idle });
  checkWritable.mockRejectedValue(new Error("read-only"));
  expect(await idleHealth()).toMatchObject({ code: 1 });
  checkWritable.mockResolvedValue();
  expect(await idleHealth()).toMatchObject({ code: 0 });
  freeBytes[leader] = 0;
  expect(await idleHealth()).toMatchObject({ code: 1 });
  expect((await runOurs({ args: ["doctor"], env: idle })).stdout).toContain("its disk is full");
  for (let i = 0; i < 10; i++) await clients[other].kv.put("key", VALUE);
  await until(
    async () => ![first, 0n].includes(await leaderId()),
    "the leader with the full disk hands over",
  );
  for (const client of clients) await client.kv.put("key", "small");
  expect(await alarms()).toBe(0);
  // These are the two calls of `etcdctl endpoint health`.
  const checker = new Client({ endpoints: [`127.0.0.1:${members[leader].clientPort()}`] });
  onTestFinished(() => checker.close());
  await checker.kv.get(PROBE_KEY);
  await expect(checker.maintenance.alarms({ timeoutMs: 1000 })).rejects.toThrow("disk");
  // The read of our command does not get past a throttle, and the disk must be noticed all the same.
  const env = { ETCDCTL_ENDPOINTS: `127.0.0.1:${members[leader].clientPort()}` };
  const etcdctl = (line: string) => runOurs({ args: line.split(" "), env });
  expect(await etcdctl("throttle address 127.0.0.1 --bytes 1")).toMatchObject({ code: 0 });
  await checker.kv.get("key");
  expect((await etcdctl("endpoint health")).stderr).toContain("Unable to fetch the alarm list");

  freeBytes[other] = 0;
  const put = (): Promise<unknown> => clients[other].kv.put("key", VALUE).catch((error: unknown) => error);
  await expect.poll(put).toMatchObject({ row: ErrNoSpace });

  freeBytes[leader] = 2 ** 40;
  await until(async () => (await alarms()) === 0, "the alarm ends, although one disk is still full");
  await clients[other].kv.put("key", "small");
});
