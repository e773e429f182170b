// Tests that contrib/ matches this version: the alerts and the dashboard use metrics that a member exports,
// and the settings in the compose files start working members.

import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { parse } from "yaml";
import { Etcd } from "#embed";
import { standbyAddRequest } from "#proto";
import { Cluster, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { freePort, newMember, ownBin, TestClient } from "../../support/index.js";

const CONTRIB = resolve(import.meta.dirname, "../../../contrib");
const read = (...path: string[]): string => readFileSync(join(CONTRIB, ...path), "utf8");

interface Rules {
  groups: { rules: { alert: string; expr: string }[] }[];
}
interface Dashboard {
  panels: { title: string; targets: { expr: string }[] }[];
}

const alerts = (parse(read("prometheus/alerts.yml")) as Rules).groups.flatMap((group) => group.rules);
const panels = (JSON.parse(read("grafana/etcd.json")) as Dashboard).panels;

/** The metrics that an expression reads: every name with a selector behind it. */
function metricsIn(expression: string): string[] {
  return [...expression.matchAll(/([a-z_]+)\{/g)].map(([, name]) => name).filter((name) => name !== "up");
}

describe("alerts and dashboard", () => {
  let exported: Set<string>;
  // Some metrics are there only with other members, some only with certificates.
  beforeAll(async () => {
    // For the certificate, and for the inodes of a real file system.
    const dataDir = mkdtempSync(join(tmpdir(), "etcd-contrib-"));
    await using secure = await newMember(
      "embedded",
      ["--auto-tls", "--prefix-quotas=k=1MB"],
      dataDir,
    ).reservePorts();
    // The cluster keeps this peer URL, and the next start advertises another.
    const former = "http://127.0.0.1:1";
    await secure.start([`--initial-advertise-peer-urls=${former}`, `--initial-cluster=default=${former}`]);
    await secure.stop();
    await secure.start([`--listen-client-urls=${secure.clientUrl},https://127.0.0.1:0`]);
    await secure.client().kv.put("k", "v");
    const scrapeSecure = async () => (await fetch(`${secure.clientUrl}/metrics`)).text();
    const waitFor = (name: string) =>
      vi.waitUntil(async () => (await scrapeSecure()).includes(name), { timeout: 60_000 });
    await Promise.all(
      ["etcd_disk_inodes", "etcd_disk_files_lost", "etcd_server_history", "etcd_server_wrong_peer_urls"].map(
        waitFor,
      ),
    );
    await secure
      .client()
      .call(Cluster.method.memberAdd, standbyAddRequest([`http://127.0.0.1:${await freePort()}`]));
    await waitFor("etcd_server_standby_lag_seconds");
    await using cluster = await Etcd.cluster(2, { memory: true });
    // Without an alarm there is no metric of alarms.
    await cluster
      .client()
      .call(
        Maintenance.method.alarm,
        { action: 1, memberID: 1n, alarm: 1 },
        { endpoint: cluster.endpoints[0] },
      );
    exported = new Set();
    for (const url of [secure.clientUrl, cluster.endpoints[0]]) {
      const text = await (await fetch(`${url}/metrics`)).text();
      for (const [, name, type] of text.matchAll(/^# TYPE (\S+) (\S+)$/gm))
        for (const end of type === "histogram" ? ["_bucket", "_sum", "_count"] : [""])
          exported.add(name + end);
    }
    await secure.stop();
    rmSync(dataDir, { recursive: true });
  });

  const expressions = [
    ...alerts.map(({ alert, expr }) => [alert, expr]),
    ...panels.flatMap(({ title, targets }) => targets.map(({ expr }) => [title, expr])),
  ];
  test.each(expressions)("%s: %s", (_, expression) => {
    expect(metricsIn(expression).filter((name) => !exported.has(name))).toEqual([]);
  });

  test("the metrics in docs/monitoring.md exist", () => {
    const text = readFileSync(join(CONTRIB, "../docs/monitoring.md"), "utf8");
    const names = [...text.matchAll(/`((?:etcd|nodejs)_\w+)`/g)].map(([, name]) => name);
    expect(names.length).toBeGreaterThan(9);
    expect(names.filter((name) => !exported.has(name) && !exported.has(`${name}_bucket`))).toEqual([]);
  });
});

describe("compose files", () => {
  const root = mkdtempSync(join(tmpdir(), "etcd-compose-"));
  const processes: ChildProcess[] = [];
  afterAll(async () => {
    await Promise.all(processes.map(end));
    rmSync(root, { recursive: true, force: true });
  });

  interface Compose {
    services: Record<string, { environment: Record<string, string> }>;
  }

  /** Each service's settings, with a port of this machine for each port of a host that compose would make. */
  async function settingsOf(file: string): Promise<Record<string, string>[]> {
    const { services } = parse(read("docker", file), { merge: true }) as Compose;
    const ports = new Map<string, number>();
    for (const host of Object.keys(services))
      for (const port of [2379, 2380]) ports.set(`${host}:${port}`, await freePort());
    return Object.entries(services).map(([host, { environment }]) => {
      const local = (text: string): string =>
        text
          .replaceAll("0.0.0.0", host)
          .replace(/(etcd\d*):(2379|2380)/g, (address) => `127.0.0.1:${ports.get(address)}`);
      return Object.fromEntries(Object.entries(environment).map(([name, text]) => [name, local(text)]));
    });
  }

  test.each(["one-member.yaml", "three-members.yaml"])("%s: every member serves", async (file) => {
    const all = await settingsOf(file);
    for (const settings of all) {
      const peerUrls = `http://127.0.0.1:${await freePort()}`; // a container has the default port to itself
      const env = { PATH: process.env.PATH, ETCD_LISTEN_PEER_URLS: peerUrls, ...settings };
      processes.push(spawn(process.execPath, [join(ownBin(), "etcd")], { cwd: root, env, stdio: "ignore" }));
    }
    for (const { ETCD_ADVERTISE_CLIENT_URLS: url } of all) {
      const client = new TestClient(new URL(url).host);
      await client.ready(60_000);
      const { members } = await client.must(Cluster.method.memberList, {});
      client.close();
      expect(members.map(({ name }) => name).sort()).toEqual(all.map(({ ETCD_NAME: name }) => name));
    }
  });
});

function end(child: ChildProcess): Promise<unknown> {
  const gone = new Promise((resolve) => child.once("exit", resolve));
  child.kill("SIGKILL");
  return gone;
}
