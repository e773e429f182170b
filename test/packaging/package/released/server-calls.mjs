// A server in this process, and a client that uses all of its parts; for the later release also the recipes and the offline tools.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const SILENT = { isEnabled: () => false, debug() {}, info() {}, warn() {}, error() {} };
const kvs = (response) => response.kvs.map(({ key, value, modRevision }) => [key, value, modRevision]);

export async function* serverCalls(entries, release) {
  const { Client } = entries.client;
  const { defaultConfig, Etcd } = entries.embed;
  const folder = mkdtempSync(join(tmpdir(), "etcd-release-"));
  const config = defaultConfig();
  config.dataDir = join(folder, "data");
  config.listenClientUrls = ["http://127.0.0.1:0"];
  config.listenPeerUrls = [];
  config.logLevel = "error";
  const etcd = await Etcd.start(config);
  const client = new Client({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  try {
    yield* clientCalls(entries.client, client);
    if (release === "4bf73d9") yield* insideCalls(etcd);
    else yield* recipeCalls(entries.client, client, etcd);
    if (release !== "4bf73d9") writeFileSync(join(folder, "backup.db"), await snapshotOf(client));
  } finally {
    client.close();
    await etcd.stop();
  }
  if (release !== "4bf73d9") yield* offlineCalls(entries.embed, folder);
  rmSync(folder, { recursive: true });
}

async function* clientCalls(exports, client) {
  const { compare, op } = exports;
  yield [
    "client parts",
    [
      client.kv instanceof exports.KvClient,
      client.watch instanceof exports.WatchClient,
      client.lease instanceof exports.LeaseClient,
      client.cluster instanceof exports.ClusterClient,
      client.maintenance instanceof exports.MaintenanceClient,
    ],
  ];
  const watcher = client.watch.create("k", { prefix: true });
  const events = watcher[Symbol.asyncIterator]();
  const lease = await client.lease.grant(60, { id: 77n });
  await client.kv.put("k1", "v1", { lease: 77n });
  const { succeeded } = await client.kv.txn({
    compare: [compare.value("k1", "=", "v1")],
    success: [op.put("k2", "v2"), op.get("k1")],
  });
  yield ["client kv", [succeeded, kvs(await client.kv.get("k", { prefix: true }))]];
  const chunks = [];
  for await (const chunk of client.kv.rangeStream("k", { prefix: true })) chunks.push(...kvs(chunk));
  yield ["client rangeStream", chunks];
  const first = (await events.next()).value;
  yield ["client watch", [watcher instanceof exports.Watcher, first.events[0].type, first.events[0].kv.key]];
  watcher.fail?.(new Error("asked for"));
  watcher.close();
  const kept = client.lease.keepAlive(77n);
  const { id, ttl } = (await kept[Symbol.asyncIterator]().next()).value;
  kept.close();
  await kept.ended;
  yield ["client lease", [lease.id, lease.ttl, id, ttl, (await client.lease.leases()).leases]];
  yield [
    "client lease end",
    [
      (await client.lease.keepAliveOnce(77n)).ttl,
      (await client.lease.timeToLive(77n, { keys: true })).keys,
      (await client.lease.revoke(77n)).header.revision,
    ],
  ];
  yield [
    "client deleted",
    [(await client.kv.delete("k2")).deleted, (await client.kv.compact(2)).header.revision],
  ];
  yield [
    "client cluster",
    (await client.cluster.list()).members.map(({ name, isLearner }) => [name, isLearner]),
  ];
  const status = await client.maintenance.status();
  yield ["client maintenance", [typeof status.version, (await client.maintenance.alarms()).alarms]];
  yield ["client refusal", await client.kv.get("k1", { revision: 1 }).catch((error) => [error, error.code])];
}

/** `etcd.member`, which the documentation of the first release used. */
async function* insideCalls({ member }) {
  await member.ready();
  yield [
    "embed member",
    [member.isLeader, member.hasLeader, member.term, member.isStopped, member.cluster.list().length],
  ];
  yield [
    "embed member state",
    [member.store.currentRevision, member.alarms.list(0), typeof member.quota.bytes],
  ];
  yield ["embed member describe", [typeof member.driver.node.describe(), typeof member.hub.describe()]];
}

async function snapshotOf(client) {
  const chunks = [];
  for await (const { blob } of client.maintenance.snapshot()) chunks.push(blob);
  return Buffer.concat(chunks);
}

async function* recipeCalls(exports, client, etcd) {
  const { AuthClient, createCaller, discoverEndpoints, Election, Leadership, Lock, Mutex, Session } = exports;
  const session = await Session.create(client, { ttl: 30 });
  const lock = await new Mutex(session, "lock").lock();
  const election = new Election(client, "post");
  const leadership = await election.campaign(session, "me");
  yield [
    "client recipes",
    [
      lock instanceof Lock,
      await lock.whileHeld([exports.op.put("k3", "v3")]),
      leadership instanceof Leadership,
      (await election.leader()).value,
      client.auth instanceof AuthClient,
      (await client.auth.status()).enabled,
    ],
  ];
  await leadership.resign();
  await lock.unlock();
  await session.close();
  const target = new exports.Client({ endpoints: client.endpoints });
  const stop = new AbortController();
  const mirrored = exports.mirror({ from: client, to: target, prefix: "k", signal: stop.signal });
  stop.abort();
  yield ["client mirror", typeof (await mirrored.catch(() => undefined))];
  target.close();
  const caller = createCaller({ endpoints: [`127.0.0.1:${etcd.clientPort()}`] });
  yield [
    "client caller",
    (await caller.unary("/etcdserverpb.Maintenance/Status", new Uint8Array())).length > 0,
  ];
  caller.close();
  const lookup = async () => [{ name: "m1.example.", port: 2379, priority: 0, weight: 0 }];
  const found = await discoverEndpoints("example", { lookup });
  yield [
    "client discovery",
    [found.length > 0, (await exports.verifiedEndpoints([], "example", undefined)).length],
  ];
}

async function* offlineCalls(embed, folder) {
  const { certificates } = await embed.loadCertificates(embed.defaultConfig(), SILENT);
  yield ["embed certificates", [certificates, typeof embed.Certificates]];
  yield ["embed checkInitialCluster", await embed.checkInitialCluster(embed.defaultConfig(), SILENT)];
  const backup = join(folder, "backup.db");
  const { totalKey, revision } = embed.snapshotStatus(backup);
  yield ["embed snapshot", [totalKey > 0, revision > 0, embed.hashKvOfFile(backup, 0).hash > 0]];
  const dataDir = join(folder, "restored");
  const member = { name: "m", initialCluster: "m=http://127.0.0.1:1", initialClusterToken: "t" };
  const urls = { peerUrls: ["http://127.0.0.1:1"] };
  const options = {
    snapshotPath: backup,
    dataDir,
    walDir: "",
    skipHashCheck: false,
    bumpRevision: 0,
    markCompacted: false,
  };
  await embed.restoreSnapshot({ ...options, ...member, ...urls }, SILENT);
  await embed.defragmentDataDir(dataDir, { lockTimeoutMs: 1000 }, SILENT);
  const migrated = embed.migrateDataDir(
    dataDir,
    { lockTimeoutMs: 1000, target: { major: 3, minor: 6 }, force: false },
    SILENT,
  );
  yield [
    "embed offline",
    await migrated.then(
      () => "migrated",
      (error) => error,
    ),
  ];
}
