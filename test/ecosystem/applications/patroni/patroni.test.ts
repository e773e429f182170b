// Patroni keeps its PostgreSQL cluster's state in etcd through the JSON gateway. Two PostgreSQL servers on a
// cluster of three members, whose leader is killed again and again. Replication is synchronous, so that no
// acknowledged row may be lost.

import { execFileSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from "vitest";
import { Client } from "#client";
import { eventually, have, selectedTargets, TestCluster } from "../../../support/index.js";
import { leaderOf } from "../support.js";
import { PatroniNode } from "./node.js";

const LEADER_KEY = "/service/world/leader";
const LEADER_KILLS = 3;
const FAILOVER_MS = 120_000;

describe.runIf(have("patroni")).each(selectedTargets())("patroni on %s", { timeout: 300_000 }, (target) => {
  let root: string;
  let etcd: TestCluster;
  let client: Client;
  let first: PatroniNode;
  let second: PatroniNode;
  let rows = 0;

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "etcd-patroni-"));
    chmodSync(root, 0o755);
    etcd = await TestCluster.start([target, target, target]);
    client = new Client({ endpoints: etcd.endpoints });
    first = await PatroniNode.create(root, "pg1", etcd.endpoints);
    second = await PatroniNode.create(root, "pg2", etcd.endpoints);
  });

  afterAll(async () => {
    await Promise.all([first?.crash(), second?.crash()]);
    client?.close();
    await etcd?.destroy();
    rmSync(root, { recursive: true, force: true, maxRetries: 10 });
  });

  /** Inserts the next row, as often as it takes. */
  const insert = (node: PatroniNode): Promise<unknown> =>
    eventually(`row ${rows + 1}`, async () => {
      await node.query(`insert into rows values (${rows + 1}) on conflict do nothing`);
      rows++;
      return true;
    });

  const countOf = (node: PatroniNode): Promise<number> =>
    node.query("select count(*) from rows").then(Number);

  async function leaderKey(): Promise<{ value: string; since: number }> {
    const [kv] = (await client.kv.get(LEADER_KEY)).kvs;
    return { value: Buffer.from(kv?.value ?? "").toString(), since: kv?.createRevision ?? 0 };
  }

  const showLogs = () =>
    onTestFailed(() =>
      console.error(`first:\n${first.log.slice(-5000)}\nsecond:\n${second.log.slice(-5000)}`),
    );

  test("bootstraps a primary and a synchronous replica", async () => {
    showLogs();
    first.start();
    await eventually("the first is primary", () => first.is("primary"), FAILOVER_MS);
    second.start();
    await eventually("the second is a synchronous replica", () => second.is("synchronous"), FAILOVER_MS);
    expect((await leaderKey()).value).toBe("pg1");
    await first.query("create table rows (id int primary key)");
    await insert(first);
  });

  test("the primary keeps its key while etcd's leader is killed and restarted", async () => {
    showLogs();
    const before = await leaderKey();
    for (let i = 0; i < LEADER_KILLS; i++) {
      const leader = await leaderOf(etcd);
      await leader.kill();
      for (let j = 0; j < 20; j++) await insert(first);
      await leader.start();
    }
    expect(await leaderKey()).toEqual(before);
    expect(await first.is("primary")).toBe(true);
  });

  test("the replica takes over when the primary is lost together with etcd's leader", async () => {
    showLogs();
    const leader = await leaderOf(etcd);
    await Promise.all([first.crash(), leader.kill()]);
    await eventually("the second is primary", () => second.is("primary"), FAILOVER_MS);
    expect((await leaderKey()).value).toBe("pg2");
    expect(await countOf(second)).toBe(rows);
    await insert(second);
    await leader.start();
  });

  test("the lost primary comes back as a replica, and takes over when it is asked to", async () => {
    showLogs();
    first.start();
    await eventually("the first is a synchronous replica", () => first.is("synchronous"), FAILOVER_MS);
    await insert(second);
    const command = ["switchover", "--force", "--master", "pg2", "--candidate", "pg1"];
    execFileSync("patronictl", ["-c", first.config, ...command, "world"], { stdio: "pipe" });
    await eventually("the first is primary", () => first.is("primary"), FAILOVER_MS);
    expect((await leaderKey()).value).toBe("pg1");
    expect(await countOf(first)).toBe(rows);
  });
});
