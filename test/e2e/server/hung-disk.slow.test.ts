// Real members, one of which has its data directory and its log file on a file system that is frozen.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { Client } from "#client";
import { PROBE_KEY } from "#proto";
import { startGrpcProxy } from "#proxy";
import { until } from "#testing";
import { have, newMember, newPlaces } from "../../support/index.js";
import { useScratch } from "./scratch.js";

const scratch = useScratch();
const MOUNT = 'truncate -s 1G "$0.img" && mkfs.ext4 -qF "$0.img" && mount -o loop "$0.img" "$0"';

/** Starts three members. The first has the highest priority, and keeps its files in `directory`. */
async function startCluster(directory: string) {
  return (await newPlaces(["m0", "m1", "m2"])).map((place, i) => {
    const own = i === 0 ? directory : mkdtempSync(join(scratch.root, "member-"));
    const flags = [`--log-outputs=${own}/log`, `--leader-priority=${i === 0 ? 1 : 0}`];
    const member = newMember("process", flags, `${own}/data`, place);
    const url = member.clientUrl;
    return { url, etcd: member.launch(), client: new Client({ endpoints: [url] }) };
  });
}

const CHART_PROBE = "/readyz?exclude=listed&include=disk";

test.skipIf(!have("mount"))(
  "a member serves through a hung disk, up to the bound of its backlog",
  async () => {
    const directory = mkdtempSync(join(scratch.root, "disk-"));
    execFileSync("sh", ["-c", MOUNT, directory]);
    const members = await startCluster(directory);
    const [{ client, url }, other] = members;
    const leads = () =>
      client.maintenance.status().then(
        ({ leader, header }) => leader === header.memberId,
        () => false,
      );
    const statusOf = async (path: string) => (await fetch(url + path)).status;
    const metric = async (name: string) =>
      Number(new RegExp(`^${name} (.*)$`, "m").exec(await (await fetch(`${url}/metrics`)).text())?.[1]);
    try {
      await until(leads, "the member with the highest priority leads");
      // A member may be added only when all voters have been connected for some seconds.
      const addLearner = () => members[2].client.cluster.add(["http://127.0.0.1:1"], { learner: true });
      await expect.poll(addLearner).toBeDefined();
      execFileSync("fsfreeze", ["--freeze", directory]);
      try {
        // No write has shown yet that the disk hangs, and without a healthy member there would be no quorum.
        const { header } = await other.client.maintenance.status();
        await expect(members[2].client.cluster.remove(header.memberId)).rejects.toThrow("unhealthy cluster");
        await client.kv.put("key", "as the leader");
        await until(async () => !(await leads()), "it hands leadership over");
        await client.kv.put("key", "as a follower");
        expect(await client.namespace("").get("key")).toBe("as a follower");
        expect([await statusOf("/livez"), await statusOf("/readyz")]).toEqual([200, 200]);
        expect(await statusOf(CHART_PROBE)).toBe(503);
        await until(async () => (await fetch(other.url + CHART_PROBE)).ok, "a sound member is ready");
        expect(await metric("etcd_disk_wal_write_pending_seconds")).toBeGreaterThan(1);
        expect((await client.maintenance.alarms()).alarms).toEqual([]);
        // After this read, listing the alarms is the second half of `etcdctl endpoint health`.
        for (const member of [client, other.client]) await member.kv.get(PROBE_KEY);
        await expect(client.maintenance.alarms({ timeoutMs: 3000 })).rejects.toThrow();
        await other.client.maintenance.alarms();

        const value = new Uint8Array(1 << 20);
        for (let i = 0; i < 80; i++) await other.client.kv.put("large", value);
        await until(async () => (await statusOf("/readyz")) === 503, "it becomes unready");
        expect(await statusOf("/livez")).toBe(200);
        expect(await metric("etcd_disk_backlog_bytes")).toBeLessThan(132 << 20);
        await expect(client.kv.put("key", "rejected")).rejects.toThrow("too far behind");
        const everywhere = new Client({ endpoints: members.map((member) => member.url) });
        for (let i = 0; i < 6; i++) await everywhere.kv.put("key", "elsewhere");
        everywhere.close();
      } finally {
        execFileSync("fsfreeze", ["--unfreeze", directory]);
      }
      await until(async () => (await statusOf(CHART_PROBE)) === 200, "it is ready again");
      expect(await client.namespace("").get("key")).toBe("elsewhere");
      await until(() => readFileSync(`${directory}/log`, "utf8").includes("a WAL write is still pending"));
      await until(leads, "leadership returns to it");
    } finally {
      for (const member of members) member.client.close();
      await Promise.all(members.map(({ etcd }) => etcd.stop("SIGKILL")));
      execFileSync("umount", ["--lazy", directory]);
    }
  },
);

test.skipIf(!have("mount"))("health checks fail while the disks of a quorum hang", async () => {
  const directory = mkdtempSync(join(scratch.root, "disk-"));
  execFileSync("sh", ["-c", MOUNT, directory]);
  const member = await newMember("process", [], `${directory}/data`).reservePorts();
  const etcd = member.launch();
  const client = new Client({ endpoints: [member.endpoint] });
  const paths = ["/health", "/readyz", "/livez", "/health?exclude=STUCK"];
  const proxy = await startGrpcProxy({
    client: { endpoints: [member.endpoint] },
    listenAddress: "127.0.0.1:0",
  });
  const urls = [...paths.map((path) => member.clientUrl + path), `http://127.0.0.1:${proxy.port}/health`];
  const statuses = () => Promise.all(urls.map(async (url) => (await fetch(url)).status));
  try {
    await etcd.ready();
    execFileSync("fsfreeze", ["--freeze", directory]);
    try {
      await expect(client.kv.put("key", "waits", { timeoutMs: 1000 })).rejects.toThrow();
      await expect.poll(statuses).toEqual([503, 503, 200, 200, 503]);
    } finally {
      execFileSync("fsfreeze", ["--unfreeze", directory]);
    }
    await expect.poll(statuses).toEqual([200, 200, 200, 200, 200]);
  } finally {
    await proxy.close();
    client.close();
    await etcd.stop("SIGKILL");
    execFileSync("umount", ["--lazy", directory]);
  }
});

test.skipIf(!have("mount"))(
  "followers are not ready while the leader's backlog blocks all writes",
  async () => {
    const directory = mkdtempSync(join(scratch.root, "disk-"));
    execFileSync("sh", ["-c", MOUNT, directory]);
    const members = (await newPlaces(["m0", "m1"])).map((place, i) => {
      const flags = [`--wal-dir=${mkdtempSync(join(scratch.root, "wal-"))}/wal`];
      return newMember("process", flags, `${directory}/data${i}`, place);
    });
    const processes = members.map((member) => member.launch());
    const client = new Client({ endpoints: [members[0].endpoint] });
    const statuses = () =>
      Promise.all(members.map(async ({ clientUrl }) => (await fetch(`${clientUrl}/readyz`)).status));
    try {
      await Promise.all(processes.map((etcd) => etcd.ready()));
      execFileSync("fsfreeze", ["--freeze", directory]);
      try {
        const fill = async (): Promise<void> => {
          for (let i = 0; i < 80; i++) await client.kv.put("large", new Uint8Array(1 << 20));
        };
        await expect(fill()).rejects.toThrow("timed out");
        await expect.poll(statuses).toEqual([503, 503]);
      } finally {
        execFileSync("fsfreeze", ["--unfreeze", directory]);
      }
      await expect.poll(statuses).toEqual([200, 200]);
    } finally {
      client.close();
      await Promise.all(processes.map((etcd) => etcd.stop("SIGKILL")));
      execFileSync("umount", ["--lazy", directory]);
    }
  },
);
