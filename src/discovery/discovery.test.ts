// Tests how the members of a new cluster find each other through SRV records, using a fake DNS server.

import { createSocket, type Socket } from "node:dgram";
import { getServers, setServers } from "node:dns";
import { once } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SILENT } from "#base";
import { defaultConfig, type EtcdConfig } from "#config";
import { checkInitialCluster, resolveUrl } from "#server";
import { discoverCluster } from "./discovery.js";
import { clusterFromDns, type DnsAccess } from "./dns-cluster.js";

const TYPE_SRV = 33;
const NO_SUCH_NAME = 3;
const HEAD_BYTES = 12;

/** Target and port of each record, by name. */
const RECORDS: Readonly<Record<string, readonly (readonly [target: string, port: number])[]>> = {
  "_etcd-server._tcp.plain.example": [
    ["localhost", 1001],
    ["127.0.0.2", 1002],
  ],
  "_etcd-server-ssl._tcp.secure.example": [["localhost", 1001]],
  "_etcd-server-blue._tcp.plain.example": [["localhost", 1003]],
  "_etcd-server._tcp.both.example": [
    ["localhost", 1001],
    ["127.0.0.2", 1002],
  ],
  "_etcd-server-ssl._tcp.both.example": [
    ["localhost", 2001],
    ["127.0.0.2", 2002],
  ],
  "_etcd-server._tcp.short.search.example": [["localhost", 1001]],
  "_etcd-server._tcp.gap.example": [
    ["localhost", 1001],
    ["slow", 1002],
  ],
};

const name = (text: string): Buffer =>
  Buffer.concat([...text.split("."), ""].map((label) => Buffer.from([label.length, ...Buffer.from(label)])));

/** The server fails so many times before it responds. */
let failures = 0;
const SERVER_FAILED = 2;

function answerTo(query: Buffer): Buffer {
  const labels: string[] = [];
  let at = HEAD_BYTES;
  for (; query[at] !== 0; at += query[at] + 1)
    labels.push(query.toString("latin1", at + 1, at + 1 + query[at]));
  const question = query.subarray(HEAD_BYTES, at + 5);
  const records = (RECORDS[labels.join(".")] ?? []).map(([target, port]) => {
    // Priority, weight, port, target.
    const data = Buffer.concat([Buffer.alloc(6), name(target)]);
    data.writeUInt16BE(port, 4);
    const head = Buffer.alloc(12);
    head.writeUInt16BE(0xc000 + HEAD_BYTES, 0);
    head.writeUInt16BE(TYPE_SRV, 2);
    head.writeUInt16BE(1, 4);
    head.writeUInt16BE(data.length, 10);
    return Buffer.concat([head, data]);
  });
  const head = Buffer.alloc(HEAD_BYTES);
  query.copy(head, 0, 0, 2);
  const code = failures > 0 ? SERVER_FAILED : records.length === 0 ? NO_SUCH_NAME : 0;
  if (failures > 0) failures--;
  head.writeUInt16BE(0x8180 + code, 2);
  head.writeUInt16BE(1, 4);
  head.writeUInt16BE(records.length, 6);
  return Buffer.concat([head, question, ...records]);
}

let server: Socket;
const usual = getServers();

function ask(servers: readonly string[]): void {
  setServers(servers);
  // setServers makes other functions, and this brings them to those who have imported them.
  syncBuiltinESMExports();
}

beforeEach(async () => {
  server = createSocket("udp4", (query, { port, address }) => server.send(answerTo(query), port, address));
  server.bind(0, "127.0.0.1");
  await once(server, "listening");
  ask([`127.0.0.1:${server.address().port}`]);
});

afterEach(() => {
  ask(usual);
  server.close();
});

function configOf(urls: string, more: Partial<EtcdConfig>): EtcdConfig {
  return { ...defaultConfig(), name: "m1", initialAdvertisePeerUrls: urls.split(","), ...more };
}

test.each([
  ["http://127.0.0.1:1001", "plain.example", "", "0=http://127.0.0.2:1002,m1=http://localhost:1001"],
  ["http://127.0.0.2:1002", "plain.example", "", "m1=http://127.0.0.2:1002,0=http://localhost:1001"],
  ["https://127.0.0.1:1001", "secure.example", "", "m1=https://localhost:1001"],
  ["http://127.0.0.1:1003", "plain.example", "blue", "m1=http://localhost:1003"],
  [
    "http://127.0.0.1:1001,https://127.0.0.1:2001",
    "both.example",
    "",
    "0=https://127.0.0.2:2002,m1=https://localhost:2001,0=http://127.0.0.2:1002,m1=http://localhost:1001",
  ],
])("%s finds itself and the others in %s %s", async (url, discoverySrv, discoverySrvName, expected) => {
  const found = await discoverCluster(configOf(url, { discoverySrv, discoverySrvName }), SILENT);
  expect(found.initialCluster).toBe(expected);
  await checkInitialCluster(found, SILENT);
});

test("rejects a domain without records, and one whose records leave this member out", async () => {
  const find = (discoverySrv: string): Promise<EtcdConfig> =>
    discoverCluster(configOf("http://127.0.0.1:9", { discoverySrv }), SILENT);
  await expect(find("none.example")).rejects.toThrow("error setting up initial cluster: ");
  await expect(find("plain.example")).rejects.toThrow('cannot find local etcd member "m1" in SRV records');
});

/** The warnings of a member that finds its cluster in DNS. */
async function warningsBeside(initialCluster: string): Promise<unknown[]> {
  const warnings: unknown[] = [];
  const warn = (message: string, fields?: object): void => void warnings.push([message, fields]);
  const config = configOf("http://127.0.0.1:1001", { initialCluster, discoverySrv: "plain.example" });
  expect((await discoverCluster(config, { ...SILENT, warn })).initialCluster).toContain("127.0.0.2");
  return warnings;
}

const LIST_IGNORED = [
  "multiple discovery or bootstrap flags are set",
  { used: "discovery-srv", "without-effect": ["initial-cluster"] },
];

test.each([",", " ", "\n"])("discovery overrides a member list with %j, and warns", async (separator) => {
  const entries = ["m1=http://127.0.0.1:1001", "m2=http://127.0.0.1:1003"];
  expect(await warningsBeside(entries.join(separator))).toContainEqual(LIST_IGNORED);
});

test("the default list of a member with two peer URLs causes no warning", async () => {
  const warnings = await warningsBeside("m1=http://127.0.0.1:1001,m1=http://127.0.0.1:1003");
  expect(warnings).not.toContainEqual(LIST_IGNORED);
});

/** Names without a server of their own: `slow` gets its address at the `attempts`-th look-up. */
function accessOf(attempts: number): DnsAccess {
  return {
    resolveUrl: async (url) => {
      if (!url.includes("//slow:")) return resolveUrl(url);
      if (--attempts > 0) throw new Error("getaddrinfo ENOTFOUND slow");
      return url.replace("slow", "127.0.0.3");
    },
    resolverConfig: () => "# of a test\nsearch search.example other.example\noptions ndots:2",
    timeoutMs: 60,
    retryMs: 20,
  };
}

test("waits for a target that has no address yet, and rejects a cluster without it", async () => {
  const config = configOf("http://127.0.0.1:1001", { discoverySrv: "gap.example" });
  const patient = { ...accessOf(2), timeoutMs: 60_000 };
  expect(await clusterFromDns(config, SILENT, patient)).toBe("m1=http://localhost:1001,0=http://slow:1002");
  await expect(clusterFromDns(config, SILENT, accessOf(1000))).rejects.toThrow(
    "DNS has no answer for http://slow:1002 (getaddrinfo ENOTFOUND slow)",
  );
});

test("a clock correction does not end the wait", async () => {
  const { now } = Date;
  const clock = vi.spyOn(Date, "now");
  for (const stepMs of [0, 3_600_000]) clock.mockImplementationOnce(() => now() + stepMs);
  const config = configOf("http://127.0.0.1:1001", { discoverySrv: "gap.example" });
  const access = { ...accessOf(2), timeoutMs: 60_000 };
  expect(await clusterFromDns(config, SILENT, access)).toContain("0=http://slow:1002");
  clock.mockRestore();
});

test("retries after a server failure", async () => {
  failures = 1;
  const config = configOf("http://127.0.0.1:1001", { discoverySrv: "plain.example" });
  const access = { ...accessOf(1), timeoutMs: 60_000 };
  expect(await clusterFromDns(config, SILENT, access)).toContain("m1=http://localhost:1001");
});

test("a short name is completed by the search list", async () => {
  const config = configOf("http://127.0.0.1:1001", { discoverySrv: "short" });
  expect(await clusterFromDns(config, SILENT, accessOf(1))).toBe("m1=http://localhost:1001");
});
