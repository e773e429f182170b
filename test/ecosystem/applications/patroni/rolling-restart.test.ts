// Tests that a PostgreSQL primary under Patroni keeps its role during rolling restarts of etcd on an
// overloaded machine. Three members with TLS and authentication run beside four processes that use all the
// CPU they get.

import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from "vitest";
import { Client } from "#client";
import { eventually, have, selectedTargets, TestCluster } from "../../../support/index.js";
import { Program } from "../support.js";
import { writeTlsFiles } from "../tls-files.js";
import { PatroniNode } from "./node.js";

const ROLLING_RESTARTS = 6;
const BUSY_PROGRAMS = 4;
/** Clients have no certificates: their passwords say who they are. */
const FLAGS = ["--client-cert-auth=false", "--trusted-ca-file="];
const ROOT = { name: "root", password: "secret" };

/**
 * A restarted member of the reference knows no token that it gave before. This Patroni does not log in again
 * to renew its lease.
 */
const TARGETS = selectedTargets().filter((name) => name !== "reference");

describe.runIf(have("patroni")).each(TARGETS)("patroni beside busy programs on %s", (target) => {
  let folder: string;
  let etcd: TestCluster;
  let client: Client;
  let primary: PatroniNode;
  let busy: Program[] = [];

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "etcd-patroni-"));
    chmodSync(folder, 0o755);
    const files = await writeTlsFiles(folder);
    etcd = await TestCluster.start([target, target, target], FLAGS, files);
    await enableAuth(etcd);
    client = new Client({
      endpoints: etcd.endpoints,
      tls: { ca: etcd.tls!.ca },
      username: ROOT.name,
      password: ROOT.password,
    });
    const access = {
      protocol: "https",
      cacert: files.ca,
      username: ROOT.name,
      password: ROOT.password,
      // This Patroni asks for the list of members before it logs in, which etcd rejects since 3.5.30.
      use_proxies: true,
    };
    const hosts = etcd.endpoints.map((endpoint) => endpoint.replace("https://", ""));
    primary = await PatroniNode.create(folder, "pg1", hosts, { etcd: access });
  }, 120_000);

  afterAll(async () => {
    await Promise.all(busy.map((program) => program.end("SIGKILL")));
    await primary?.crash();
    client?.close();
    await etcd?.destroy();
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  });

  test("the primary keeps its role through every rolling restart", { timeout: 1_800_000 }, async () => {
    onTestFailed(() => console.error(primary.log));
    primary.start();
    await eventually("a primary", () => primary.is("primary"), 120_000);
    const since = await leaderKeySince();
    busy = Array.from({ length: BUSY_PROGRAMS }, () => new Program(["sh", "-c", "while :; do :; done"]));
    const kept: boolean[] = [];
    for (let i = 0; i < ROLLING_RESTARTS; i++) {
      for (const member of etcd.members) {
        await member.stop();
        await member.start();
      }
      kept.push((await leaderKeySince()) === since && (await primary.is("primary")));
    }
    expect(kept).toEqual(Array(ROLLING_RESTARTS).fill(true));
    expect(primary.log).not.toContain("demot");
  });

  /** The revision that created the key of the leader: another one after it was lost. */
  function leaderKeySince(): Promise<number> {
    return eventually("the leader's key", async () => {
      const [kv] = (await client.kv.get("/service/world/leader")).kvs;
      return kv?.createRevision ?? false;
    });
  }
});

async function enableAuth({ endpoints, tls }: TestCluster): Promise<void> {
  const client = new Client({ endpoints, tls: { ca: tls!.ca } });
  await client.auth.addUser(ROOT.name, ROOT.password);
  await client.auth.addRole("root");
  await client.auth.grantRole(ROOT.name, "root");
  await client.auth.enable();
  client.close();
}
