// What release fafbd25b added: calls that survive outages, clusters for tests, offline tools, and the API of etcd3.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

export async function* newerCalls({ client: exports, embed, raft, proto, "compat/etcd3": compat }, release) {
  if (release !== "fafbd25b") return;
  yield* smallCalls(exports, embed, raft, proto);
  const folder = mkdtempSync(join(tmpdir(), "etcd-release-"));
  const cluster = await embed.Etcd.cluster(1, { memory: true, settings: { name: "m" } });
  try {
    const client = cluster.client({ callTimeoutMs: 60_000 });
    yield* lastingCalls(exports, client);
    yield* namespaceCalls(exports, client);
    yield* toolCalls(exports, embed, client, cluster.endpoints[0], folder);
    yield* etcd3Calls(compat, cluster.endpoints);
    await cluster.kill(0);
    await cluster.restart(0);
    cluster.freeze(0);
    cluster.thaw(0);
    cluster.partition([0]);
    cluster.heal();
    yield ["embed cluster", [cluster.endpoints.length, await cluster.leader()]];
  } finally {
    await cluster.stop();
    rmSync(folder, { recursive: true });
  }
  const etcd = await embed.Etcd.start({ listenPeerUrls: [], listenClientUrls: [] }, { memory: true });
  const client = etcd.client();
  await client.kv.put("a", "b");
  yield ["embed client", (await client.kv.get("a")).count];
  await etcd.stop();
}

function* smallCalls(exports, embed, raft, proto) {
  yield [
    "client json",
    [
      exports.json().encode({ a: 1 }),
      exports.json(Number).decode(Buffer.from('"7"')),
      exports.text.encode("a"),
    ],
  ];
  yield ["client flags", [exports.dialTimeoutOfFlag(0), exports.keepaliveOfFlag(1)]];
  yield ["client path", exports.pathOf(proto.rpcpb.KV.method.range)];
  yield ["client range in a message", exports.rangeResponseIn(Uint8Array.of(10, 1, 5))];
  yield ["client KeyValue", new exports.KeyValue() instanceof proto.KeyValue];
  const config = { ...embed.defaultConfig(), listenPeerUrls: ["http://127.0.0.1:2380"] };
  yield [
    "embed URLs",
    [
      embed.parseInitialCluster("a=http://h:1,b=http://h:2"),
      embed.requestTimeoutMs(config),
      embed.advertisedUrls(config.listenPeerUrls, ["http://h:1"]),
      embed.advertisedPeerUrls(config),
    ],
  ];
  const member = { id: 5n, name: "a", peerUrls: ["http://h:1"] };
  yield [
    "embed errors",
    [new embed.LostDataError("gone", member, []).name, new embed.RemovedError().message],
  ];
  yield ["raft errors", [new raft.LostEntries(5, 3).fields, new raft.ForgottenEntries(5, 1, 2).fields]];
  const status = { id: 1n, role: 0, term: 1, leader: 0n, commit: 2, applied: 2, lastIndex: 3 };
  yield ["raft positions", raft.isUpToDate({ index: 1, term: 2 }, { index: 5, term: 1 })];
  yield ["raft status", raft.describeStatus(status)];
  yield [
    "proto operations",
    [
      new proto.LogOperation(3, () => proto.rpcpb.PutRequestSchema).encode({ key: Buffer.from("a") }),
      proto.isTombstoneKey(new Uint8Array(18)),
    ],
  ];
}

async function* lastingCalls(exports, client) {
  const { signal } = new AbortController();
  const result = await client.lock("l", { ttl: 5, signal }, async (lock) => [
    await lock.whileHeld([exports.op.put("a", "1")], { repeatable: true, signal }),
    lock.signal.aborted,
    lock.revision === lock.header.revision,
  ]);
  const lock = await client.lock("l");
  await lock.unlock();
  yield ["client lock", result];
  let led;
  await client.lead("post", "me", async (term) => {
    await term.proclaim("still me");
    led = [await term.whileLeader([exports.op.get("a")]), term.signal.aborted];
  });
  yield ["client lead", led];
  const registration = await client.register("service/1", "up", { ttl: 5, signal });
  await registration.update("busy");
  const view = await client.view("service/", { codec: exports.text, signal });
  const changes = view.changes();
  yield ["client view", [[...view], view.size, view.stale, [...view.invalid], view.get("service/1")]];
  await registration.close();
  const { value: change } = await changes.next();
  yield ["client view change", [change.type, change.key, change.previous]];
  yield [
    "client classes",
    [registration instanceof exports.Registration, view instanceof exports.View, registration.key],
  ];
  view.close();
  const { value: status } = await client.status().next();
  yield ["client status", [status.type, status.cause]];
}

async function* namespaceCalls(exports, client) {
  const users = client.namespace("users/").as(exports.json());
  await users.put("1", { visits: 1 }, { timeoutMs: 5000 });
  await users.update("1", (user) => ({ visits: user.visits + 1 }), { repeatable: true });
  const inner = client.namespace("users/").namespace("1");
  let isTransaction;
  const read = await users.stm(async (transaction) => {
    isTransaction = transaction instanceof exports.Transaction;
    transaction.put("2", { visits: 0 });
    transaction.delete("3");
    return transaction.get("1");
  });
  yield [
    "client namespace",
    [
      users instanceof exports.Namespace,
      isTransaction,
      read,
      [...(await users.list())],
      await inner.get(""),
      await users.delete("2"),
      await client.stm((transaction) => transaction.get("users/1")),
    ],
  ];
  const watch = users.watch("", { startRevision: 1 });
  const { value: first } = await watch.next();
  await watch.return();
  yield ["client namespace watch", [first.type, first.key, first.value]];
  const keys = [];
  for await (const page of exports.pagesOf(client, Buffer.from("users/")))
    keys.push(...page.kvs.map(({ key }) => key));
  yield ["client pages", keys];
}

async function* toolCalls(exports, embed, client, endpoint, folder) {
  const page = await exports.fetchPage(endpoint, "/health", undefined);
  yield ["client page", JSON.parse(page.text)];
  const ended = new AbortController();
  const whenEnded = exports.whenAborted(ended.signal);
  ended.abort();
  yield ["client whenAborted", await whenEnded];
  const chunks = [];
  for await (const { blob } of client.maintenance.snapshot()) chunks.push(blob);
  const file = join(folder, "backup.db");
  writeFileSync(file, Buffer.concat(chunks));
  const content = await embed.verifySnapshot(file, false);
  yield ["embed snapshots", [embed.checkSnapshotHash(file), content.members, await embed.backupsIn(folder)]];
  const shown = await embed.serveConsole({ client: { endpoints: [endpoint] }, port: 0, timeoutMs: 5000 });
  yield ["embed console", (await fetch(shown.url)).status];
  await shown.close();
}

function isOf(made, Class) {
  return typeof Class === "function" && Class.prototype !== undefined && made instanceof Class;
}

async function* etcd3Calls(compat, hosts) {
  const errors = Object.keys(compat).filter((name) =>
    /^(Etcd|GRPC|Client|STM|Not)\w*(Error|Ended)$/.test(name),
  );
  yield ["compat error classes", errors.map((name) => `${name}: ${new compat[name]("text").message}`)];
  yield [
    "compat error texts",
    [compat.castGrpcErrorMessage("etcdserver: permission denied"), compat.castGrpcError(new Error("other"))],
  ];
  const client = new compat.Etcd3({ hosts, dialTimeout: 5000 });
  const made = [client, client.get("a"), client.getAll(), client.put("a"), client.delete(), client.watch()];
  made.push(client.if("a", "Version", "==", 0), client.stm(), client.range("a"), client.namespace("a"));
  made.push(
    client.kv,
    client.auth,
    client.cluster,
    client.maintenance,
    client.leaseClient,
    client.watchClient,
  );
  yield ["compat classes", made.map((one) => Object.keys(compat).filter((name) => isOf(one, compat[name])))];
  await client.put("e/a").value("1");
  yield [
    "compat keys",
    [
      await client.get("e/a").number(),
      await client.getAll().prefix("e/").strings(),
      await client.namespace("e/").get("a").string(),
      (await client.if("e/a", "Value", "==", "1").then(client.put("e/b").value("2")).commit()).succeeded,
      await client
        .delete()
        .key("e/b")
        .getPrevious()
        .then(([kv]) => kv.value),
    ],
  ];
  const lease = client.lease(10, { autoKeepAlive: true });
  await lease.put("e/leased").value("x");
  await lease.keepaliveOnce();
  await lease.revoke();
  const lock = client.lock("e/lock").ttl(5);
  yield ["compat lease and lock", [lease.revoked(), await lock.do(() => "locked"), lease.state]];
  const watcher = await client.watch().key("e/w").create();
  const put = new Promise((resolve) => watcher.on("put", (kv) => resolve(kv.value)));
  await client.put("e/w").value("seen");
  yield ["compat watch", await put];
  await watcher.cancel();
  const election = client.election("post", 5);
  const campaign = await election.campaign("me").wait();
  const observer = await election.observe();
  yield ["compat election", [await election.leader(), observer.leader()]];
  yield [
    "compat others",
    [
      [lease, compat.Lease],
      [lock, compat.Lock],
      [watcher, compat.Watcher],
      [election, compat.Election],
      [campaign, compat.Campaign],
      [observer, compat.ElectionObserver],
      [client.role("a"), compat.Role],
      [client.user("a"), compat.User],
    ].map(([one, Class]) => isOf(one, Class)),
  ];
  await observer.cancel();
  await campaign.resign();
  const stm = client.stm({ retries: 3, isolation: compat.Isolation.SerializableSnapshot });
  yield ["compat stm", await stm.transact(async (tx) => tx.get("e/a").string())];
  const role = await client.role("reader").create();
  await role.grant({ permission: "Read", range: client.range({ prefix: "e/" }) });
  const user = await client.user("ann").create("secret");
  await user.addRole(role);
  yield [
    "compat users",
    [
      (await role.permissions()).map(({ permission }) => permission),
      (await user.roles()).map(({ name }) => name),
      (await client.getUsers()).length,
      (await client.getRoles()).length,
    ],
  ];
  const missing = await client
    .role("none")
    .permissions()
    .catch((error) => error);
  yield [
    "compat errors",
    [missing instanceof compat.EtcdRoleNotFoundError, compat.isRecoverableError(missing)],
  ];
  const refused = await client.kv.range({ key: Buffer.from("e/a") });
  yield ["compat services", [refused.count, (await client.cluster.memberList()).members.length]];
  client.mock({ exec: async () => ({ kvs: [{ value: Buffer.from("mocked") }] }) });
  yield ["compat mock", await client.get("any").string()];
  client.unmock();
  client.close();
  await sleep(0);
}
