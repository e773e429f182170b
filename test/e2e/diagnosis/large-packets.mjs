// The scenario of large-packets.test.ts, which runs in its own network namespace: `node large-packets.mjs
// DIRECTORY`. The peer links of three members drop large packets, so heartbeats pass and entries do not.

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { join, resolve } from "node:path";
import { Client } from "etcd-ts";

const MEMBERS = [1, 2, 3];
const BIN = resolve(import.meta.dirname, "../../../bin");
const DROP_LARGE = `table ip mtu { chain input {
  type filter hook input priority 0;
  tcp sport 2380 meta length > 1400 drop;
  tcp dport 2380 meta length > 1400 drop;
}; }`;

const clientUrl = (member) => `http://127.0.0.${member}:2379`;
const peerUrl = (member) => `http://127.0.0.${member}:2380`;
const endpoints = MEMBERS.map(clientUrl);

function start(member) {
  const args = [
    `--name=m${member}`,
    `--data-dir=${join(process.argv[2], `m${member}`)}`,
    `--listen-client-urls=${clientUrl(member)}`,
    `--advertise-client-urls=${clientUrl(member)}`,
    `--listen-peer-urls=${peerUrl(member)}`,
    `--initial-advertise-peer-urls=${peerUrl(member)}`,
    `--initial-cluster=${MEMBERS.map((one) => `m${one}=${peerUrl(one)}`)}`,
    // An election on a busy machine would drop the write that is stuck.
    "--election-timeout=3000",
    "--log-level=error",
  ];
  spawn(process.execPath, [join(BIN, "etcd"), ...args], { stdio: ["ignore", "ignore", "inherit"] });
}

function criticalAlerts() {
  const args = ["doctor", "-w", "json", "--patience=0s", "--compare-data=false", `--endpoints=${endpoints}`];
  const { findings } = JSON.parse(spawnSync(process.execPath, [join(BIN, "etcdctl"), ...args]).stdout);
  return findings.filter(({ severity }) => severity === "critical").map(({ alert }) => alert);
}

execFileSync("ip", ["link", "set", "lo", "up", "mtu", "1500"]);
MEMBERS.forEach(start);
const client = new Client({ endpoints, unreachableAfterMs: Infinity });
for (const endpoint of endpoints) {
  client.setEndpoints([endpoint]);
  await client.kv.get("k", { timeoutMs: 60_000 });
}
// A follower would forward the write on the stream that carries its heartbeat responses, and be cut off.
const { leader } = await client.maintenance.status();
const { members } = await client.cluster.list();
client.setEndpoints(members.find(({ id }) => id === leader).clientUrls);
const before = criticalAlerts();

execFileSync("nft", [DROP_LARGE]);
const [write] = await Promise.allSettled([client.kv.put("k", "v".repeat(5000), { timeoutMs: 7000 })]);

console.log(JSON.stringify({ before, write: write.status, after: criticalAlerts() }));
process.exit();
