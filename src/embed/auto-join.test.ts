// The settings of --auto-join, and one member while it waits. test/e2e/server/auto-join.slow.test.ts runs whole
// clusters.

import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "../../test/support/index.js";
import { Etcd } from "./etcd.js";

async function settingsOfOneOfTwo() {
  const ports = [await freePort(), await freePort(), await freePort()];
  const [own, other, metrics] = ports.map((port) => `http://127.0.0.1:${port}`);
  return {
    autoJoin: true,
    name: "a",
    listenPeerUrls: [own],
    initialAdvertisePeerUrls: [own],
    initialCluster: `a=${own},b=${other}`,
    listenClientUrls: ["http://127.0.0.1:0"],
    listenMetricsUrls: [metrics],
  };
}

function get(url: string, headers: Record<string, string> = {}): Promise<string> {
  return fetch(url, { headers }).then((response) => response.text(), String);
}

test.each([
  [{ discoverySrv: "localhost" }, "cannot be combined with --discovery-token or --discovery-srv"],
  [{ initialCluster: "a" }, "error setting up initial cluster"],
  [{ initialAdvertisePeerUrls: ["http://localhost:1"] }, "spelled the same in both flags"],
  [{ name: "c" }, `couldn't find local name "c"`],
])("%j is rejected", async (wrong, message) => {
  await expect(Etcd.start({ ...(await settingsOfOneOfTwo()), ...wrong }, { memory: true })).rejects.toThrow(
    message,
  );
});

test("a member that waits says why, and releases its ports when the start is cancelled", async () => {
  const settings = await settingsOfOneOfTwo();
  const waiting = new AbortController();
  const started = Etcd.start(settings, { memory: true, signal: waiting.signal }).catch(String);
  const readiness = `${settings.listenMetricsUrls[0]}/readyz?exclude=listed`;
  try {
    await expect
      .poll(() => get(readiness))
      .toMatch(/only when every listed member is reachable.*\(b: unreachable/);
  } finally {
    waiting.abort(new Error("enough"));
  }
  expect(await started).toBe("Error: enough");
  for (const url of [readiness, settings.listenPeerUrls[0]]) expect(await get(url)).toContain("fetch failed");
});

test.each([
  ["a listed member has outdated data", { state: "outdated", clusterId: "c1", id: "b" }, {}],
  ["an unlisted member keeps connecting", { reservedId: "b" }, { "x-etcd-cluster-id": "c1" }],
])("a member remembers that there was data if %s", async (_, changes, headers) => {
  const settings = await settingsOfOneOfTwo();
  const [own] = settings.listenPeerUrls;
  const report = (): Promise<string> => get(`${own}/members/auto-join`);
  // Member b responds with a changed copy of a's report, after a request that may look like Raft traffic.
  const other = createServer(async (_, response) => {
    await get(`${own}/raft`, headers);
    const copy = await report();
    response.end(copy.startsWith("{") ? JSON.stringify({ ...JSON.parse(copy), ...changes, name: "b" }) : "");
  });
  await once(other.listen(Number(settings.initialCluster.split(":").at(-1)), "127.0.0.1"), "listening");
  const waiting = new AbortController();
  const started = Etcd.start(settings, { memory: true, signal: waiting.signal }).catch(String);
  onTestFinished(async () => {
    waiting.abort();
    await started;
    other.close().closeAllConnections();
  });
  await expect.poll(report).toContain('"hasSeenCluster":true');
});

const BACKUP = "etcd-c1-20261226T140500Z.db";
const SEGMENT =
  "archive-c1/000001-new-5f3a9c01/00000000/0000000001-6-8-5-1798293900000-0cd04e74363e3ca1-a.seg";

test.each([
  [`${BACKUP}.zst`, 1000, `convert ${BACKUP}.zst back`],
  [SEGMENT, 1000, "put the full backups back"],
  [`${BACKUP}.sha256`, 100, "started"],
])(
  "an empty member finds only %s at its backup location",
  { timeout: 20_000 },
  async (name, bytes, outcome) => {
    const backupDir = mkdtempSync(join(tmpdir(), "etcd-auto-join-"));
    onTestFinished(() => rmSync(backupDir, { recursive: true, force: true }));
    mkdirSync(dirname(join(backupDir, name)), { recursive: true });
    writeFileSync(join(backupDir, name), Buffer.alloc(bytes));
    const settings = await settingsOfOneOfTwo();
    const alone = { ...settings, initialCluster: `a=${settings.listenPeerUrls[0]}`, backupDir };
    const starting = Etcd.start(alone, { memory: true });
    expect(await starting.then((etcd) => etcd.stop().then(() => "started"), String)).toContain(outcome);
  },
);
