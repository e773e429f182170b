// Runs one application with the npm package etcd3 and with our replacement, each on a new server, and
// compares what it sees.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as original from "etcd3";
import { expect, test } from "vitest";
import { Client, WatchCanceledError, type Watcher } from "#client";
import { Etcd } from "#embed";
import { KeyValue, ResponseHeader } from "#proto";
import { turns, until } from "#testing";
import * as ours from "./index.js";
import { clientConfig } from "./options.js";

/**
 * Ours has the types of the original as far as this program needs them: it is checked against the original's.
 */
type Library = typeof original;

const LISTEN = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: [], logLevel: "error" as const };

async function results(library: Library): Promise<Record<string, unknown>> {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const grpcOptions = { "grpc.max_receive_message_length": -1, "grpc.max_send_message_length": -1 };
  const client = new library.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}`, grpcOptions });
  const seen: Record<string, unknown> = {};
  for (const part of [keys, transactions, leases, watches, namespaces, users, elections, classes, errors]) {
    seen[part.name] = await part(client, library);
  }
  client.close();
  return JSON.parse(JSON.stringify(seen, normal));
}

/** Cluster and member ids depend on ports, lease ids on time. */
function normal(name: string, value: unknown): unknown {
  return /^(cluster_id|member_id|ID|leader|lease|watch_id)$/.test(name) ? typeof value : value;
}

async function keys(client: original.Etcd3) {
  const all = () => client.getAll().prefix("k");
  return [
    await client.put("k1").value("1"),
    await client.put("k1").value(2).getPrevious(),
    await client.put("k1").touch(),
    await client.put("k2").value(Buffer.from("3")),
    await client.put("k2").value(new Uint8Array([0x33]) as Buffer),
    await client.get("k1").exec(),
    [await client.get("k1"), await client.get("k1").json(), await client.get("k1").number()],
    [await client.get("none"), await client.get("none").json(), await client.get("none").number()],
    [await client.get("k1").exists(), await client.get("none").exists(), await client.get("k1").buffer()],
    [await all(), await all().json(), await all().numbers(), await all().buffers(), await client.getAll()],
    [await all().keys(), await all().keyBuffers(), await all().count()],
    await client.getAll().inRange({ start: "k1", end: "k2" }).limit(1).sort("Mod", "Descend").exec(),
    await client.get("k1").revision(2).string(),
    [await client.delete().key("k1").getPrevious(), await client.delete().prefix("k")],
  ];
}

async function transactions(client: original.Etcd3) {
  await client.put("a").value("1");
  const moved = await client.stm().transact(async (tx) => {
    const value = await tx.get("a").number();
    await tx.put("a").value((value ?? 0) + 1);
    await tx.put("b").value("new");
    return [value, await tx.get("a").string()];
  });
  return [
    moved,
    await client
      .if("a", "Value", "==", "2")
      .and("none", "Create", "===", 0)
      .then(client.put("c").value("x"), client.get("b"))
      .else(client.get("a"))
      .commit(),
    await client.if("a", "Version", ">", 5).then(client.delete().all()).else(client.get("a")).commit(),
  ];
}

async function leases(client: original.Etcd3, library: Library) {
  const lease = client.lease(10);
  const id = await lease.grant();
  await lease.put("leased").value("v");
  const held = [lease.state, await client.get("leased"), typeof id, await lease.keepaliveOnce()];
  await lease.revoke();
  const lock = await client.lock("lock").ttl(5).acquire();
  const second = await client
    .lock("lock")
    .acquire()
    .catch((error) => error instanceof library.EtcdLockFailedError);
  await lock.release();
  const done = await client.lock("lock").do(() => "done");
  // A lock that is lost before the end, as after a long pause of its program.
  const late = await client.lock("lock").do(async () => {
    const [{ lease: ID }] = (await client.get("lock").exec()).kvs;
    await client.leaseClient.leaseRevoke({ ID });
    return "late";
  });
  const short = client.lease(1.5);
  const seconds = (await client.leaseClient.leaseTimeToLive({ ID: await short.grant() })).grantedTTL;
  // A put that finds its lease gone.
  const gone = client.lease(10, { autoKeepAlive: false });
  const lost = once(gone, "lost");
  await client.leaseClient.leaseRevoke({ ID: await gone.grant() });
  const rejection = await gone
    .put("leased")
    .value("v")
    .catch((error) => error);
  const told = [
    (await lost)[0] === rejection,
    rejection instanceof library.EtcdLeaseInvalidError,
    gone.revoked(),
  ];
  const released = client.lease(10);
  await released.grant();
  released.release();
  const after = [released.state, released.revoked(), await wrong(async () => client.lease(0))];
  await lease.revoke();
  return [
    held,
    lease.state,
    lease.revoked(),
    await client.get("leased"),
    second,
    done,
    late,
    after,
    seconds,
    told,
  ];
}

async function watches(client: original.Etcd3) {
  const watcher = await client.watch().prefix("w").withPreviousKV().create();
  const seen: unknown[] = [];
  for (const name of ["put", "delete", "data", "end"])
    watcher.on(name as "data", (...args) => seen.push([name, args]));
  const over = new Promise((resolve) => watcher.on("delete", resolve));
  await client.put("w1").value("1");
  await client.put("w1").value("2");
  await client.delete().key("w1");
  await over;
  await new Promise(setImmediate);
  await watcher.cancel();
  return seen;
}

async function namespaces(client: original.Etcd3) {
  const space = client.namespace("space/");
  const watcher = await space.watch().key("k").create();
  const put = new Promise((resolve) => watcher.on("put", resolve));
  await space.put("k").value("v");
  const seen = [await put, await space.getAll(), await space.getAll().keys(), await space.get("k").exec()];
  await watcher.cancel();
  await client.put("space/").value("not in the namespace");
  const raw = await space.getAll().exec();
  return [seen, raw, await space.delete().all(), await client.get("space/"), await client.get("a")];
}

async function users(client: original.Etcd3) {
  const role = await client.role("r").create();
  await role.grant([
    { permission: "Readwrite", range: client.range({ prefix: "p/" }) },
    { permission: "Read", key: "k" },
  ]);
  const user = await client.user("u").create("secret");
  await user.addRole(role);
  return [
    await role.permissions(),
    (await user.roles()).map(({ name }) => name),
    (await client.getRoles()).map(({ name }) => name),
    (await client.getUsers()).map(({ name }) => name),
  ];
}

async function elections(client: original.Etcd3) {
  const election = client.election("job", 5);
  const first = await election.campaign("one").wait();
  const key = await first.getCampaignKey();
  const second = election.campaign("two");
  const observer = await election.observe();
  const before = [observer.leader(), await election.leader()];
  await first.proclaim("uno");
  const proclaimed = await election.leader();
  const elected = second.wait();
  await first.resign();
  await elected;
  const after = await election.leader();
  await observer.cancel();
  await second.resign();
  return [key.replace(/\d+$/, "ID"), before, proclaimed, after];
}

/** As programs construct them, and the clients of single services. */
async function classes(client: original.Etcd3, library: Library) {
  const campaign = await new library.Election(client, "post", 5).campaign("me").wait();
  const role = await new library.Role(client.auth, "made").create();
  const user = await new library.User(client.auth, "maid").create("secret");
  const observer = await new library.Election(client, "post").observe();
  const kinds = [campaign, role, user, observer].map((one) => one.constructor.name);
  await observer.cancel();
  await campaign.resign();
  const database = await client.maintenance.snapshot();
  let bytes = 0;
  database.on("data", ({ blob }) => {
    bytes += blob.length;
  });
  await new Promise<void>((resolve) => database.on("end", resolve));
  const range: original.IRangeRequest = { key: Buffer.from("post"), count_only: true };
  const wanted = { result: "NotEqual" as const, target: "Version" as const, key: range.key, version: 1 };
  const { succeeded } = await client.kv.txn({ compare: [wanted], success: [{ request_range: range }] });
  return [kinds, bytes > 10_000, await client.kv.range(range), succeeded];
}

async function errors(client: original.Etcd3, library: Library) {
  const name = (error: Error) => [error.constructor.name, error.message, library.isRecoverableError(error)];
  return [
    await client.role("r").create().catch(name),
    await client.user("nobody").roles().catch(name),
    await client.get("k").revision(99_999).exec().catch(name),
    await client
      .put("k")
      .lease(7)
      .value("v")
      .catch((error) => error.constructor.name),
    await wrong(() => client.get(undefined as never).string()),
    await wrong(async () => client.put("k").value(null as never)),
    await wrong(async () => client.put("k").value({} as never)),
    (await wrong(() => client.if("k", "version" as never, "==", 7).commit())).includes("Error"),
    (await wrong(() => client.if("k", "Version", "=" as never, 7).commit())).includes("Error"),
    (
      await wrong(() =>
        client
          .getAll()
          .sort("key" as never, "Ascend")
          .keys(),
      )
    ).includes("Error"),
  ];
}

async function wrong(call: () => Promise<unknown>): Promise<string> {
  try {
    return `done: ${await call()}`;
  } catch (error) {
    return (error as Error).constructor.name;
  }
}

test("an application gets the same results from etcd3 and from our replacement", async () => {
  expect(await results(ours as unknown as Library)).toEqual(await results(original));
});

test("every class and function of etcd3 is exported", () => {
  const missing = Object.keys(original).filter((name) => !(name in ours));
  expect(missing).toEqual([]);
});

test("a watch resumes after a compaction that ran while it was disconnected", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-compat-"));
  const start = (port: number) =>
    Etcd.start({ ...LISTEN, listenClientUrls: [`http://127.0.0.1:${port}`], dataDir: join(dataDir, "m") });
  let server = await start(0);
  const port = server.clientPort();
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${port}` });
  const watcher = await client.watch().prefix("k").create();
  const seen: string[] = [];
  const changes = (count: number) =>
    new Promise<void>((resolve) => {
      const add = (type: string) => (kv: ours.IKeyValue) => {
        seen.push(`${type} ${kv.key}=${kv.value}`);
        if (seen.length === count) resolve();
      };
      watcher.removeAllListeners("put").on("put", add("put"));
      watcher.removeAllListeners("delete").on("delete", add("delete"));
    });
  const first = changes(2);
  await client.put("k1").value("1");
  await client.put("k2").value("2");
  await first;
  await server.stop();

  // Elsewhere, so that the watch cannot see it.
  server = await start(0);
  const other = new Client({ endpoints: [`127.0.0.1:${server.clientPort()}`] });
  await other.kv.delete("k1");
  const { header } = await other.kv.put("k3", "3");
  await other.kv.compact(header.revision);
  other.close();
  await server.stop();

  const second = changes(5);
  server = await start(port);
  await until(() =>
    client
      .put("k2")
      .value("4")
      .then(
        () => true,
        () => false,
      ),
  );
  await second;
  expect(seen.slice(0, 4)).toEqual(["put k1=1", "put k2=2", "delete k1=", "put k3=3"]);
  expect(seen.slice(4)).toEqual(["put k2=4"]);
  client.close();
  await server.stop();
  rmSync(dataDir, { recursive: true });
});

test("a watch resumes with the new data of a server that has lost its old data", async () => {
  let server = await Etcd.start(LISTEN, { memory: true });
  const listenClientUrls = [`http://127.0.0.1:${server.clientPort()}`];
  const client = new ours.Etcd3({ hosts: listenClientUrls });
  for (let i = 0; i < 9; i++) await client.put("k1").value(i);
  const watcher = await client.watch().prefix("k").create();
  const seen: string[] = [];
  const last = new Promise<void>((resolve) => {
    watcher.on("put", ({ key, value }) => {
      seen.push(`${key}=${value}`);
      if (String(value) === "last") resolve();
    });
  });
  await client.put("k1").value("first");
  await server.stop();
  server = await Etcd.start({ ...LISTEN, listenClientUrls }, { memory: true });
  const other = server.client();
  await other.kv.put("k2", "last");
  await last;
  expect(seen).toEqual(["k1=first", "k2=last"]);
  client.close();
  await server.stop();
});

test("a lock is free when the response to its request was lost", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  let calls = 0;
  const execute = async (call: () => Promise<unknown>) => {
    const response = await call();
    if (++calls === 2) throw new Error("the answer was lost");
    return response;
  };
  const hosts = `127.0.0.1:${server.clientPort()}`;
  const client = new ours.Etcd3({ hosts, faultHandling: { global: { execute } as never } });
  await expect(client.lock("l").ttl(600).acquire()).rejects.toThrow("the answer was lost");
  await until(async () => !(await client.get("l").exists()));
  client.close();
});

test("a lease that is released before it is granted is not kept alive", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const lease = client.lease(10);
  let fired = 0;
  lease.on("keepaliveFired", () => fired++);
  lease.release();
  await lease.grant();
  expect(fired).toBe(0);
  client.close();
});

test("a lease that is granted to a client that was closed meanwhile is not kept alive", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  client.mock({ exec: async <T>() => ({ ID: "7" }) as T });
  const lease = client.lease(10);
  client.close();
  // Nothing handles an error, which would fail the test run.
  expect(await lease.grant()).toBe("7");
  await turns();
});

test("a lease that cannot be granted is reported as lost, but not immediately", async () => {
  const client = new ours.Etcd3({ hosts: "127.0.0.1:1" });
  const begun = performance.now();
  const lease = client.lease(1);
  await once(lease, "lost");
  expect(performance.now() - begun).toBeGreaterThan(500);
  await expect(lease.grant()).rejects.toThrow(ours.GRPCUnavailableError);
  client.close();
});

test("the server's certificate may have a name other than its host", () => {
  const grpcOptions = { "grpc.ssl_target_name_override": "etcd.example.com" };
  const credentials = { rootCertificate: Buffer.from("pem") };
  expect(clientConfig({ credentials, grpcOptions }).tls?.serverName).toBe("etcd.example.com");
});

test("the events are typed", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = client.watch().watcher();
  watcher.on("put", (kv, previous) => [kv.key.length, previous?.value.length]);
  // @ts-expect-error there is no such event
  watcher.on("puts", () => {});
  expect(watcher.listenerCount("put")).toBe(1);
  client.close();
});

test("a lease outlives a renewal that did not reach the server", async () => {
  const server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const lease = client.lease(60);
  let lost = 0;
  lease.on("lost", () => lost++);
  await lease.grant();
  await server.stop();
  const deadline = new Date(Date.now() + 100);
  await expect(lease.keepaliveOnce({ deadline })).rejects.toThrow(ours.GRPCDeadlineExceededError);
  expect([lost, lease.revoked()]).toEqual([0, false]);
  client.close();
});

test("a campaign whose key is gone fails instead of leading", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const election = client.election("job");
  const first = await election.campaign("one").wait();
  const second = election.campaign("two");
  const key = await second.getCampaignKey();
  await until(async () => (await client.get(key)) === "two");
  await client.delete().key(key);
  const wait = expect(second.wait()).rejects.toThrow("gone");
  await first.resign();
  await wait;
  client.close();
});

test("closing the client during a waiting campaign does not crash the application", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const election = client.election("job");
  await election.campaign("one").wait();
  const second = election.campaign("two");
  const third = election.campaign("three");
  const waiting = expect(third.wait()).rejects.toThrow(ours.GRPCCancelledError);
  await Promise.all([second, third].map((campaign) => once(campaign, "_isWaiting")));
  client.close();
  await waiting;
  // An unhandled error would fail the test run.
  await turns();
  expect(second.listenerCount("error")).toBe(0);
});

test("a watch that ends before it has started rejects its creation promise", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = client.watch().key("k").watcher();
  const start = expect(watcher.start()).rejects.toThrow(ours.EtcdWatchStreamEnded);
  await watcher.cancel();
  await start;
  const creation = expect(client.watch().key("k").create()).rejects.toThrow(ours.ClientClosedError);
  client.close();
  await creation;
});

test("an election observer keeps the latest leader when responses arrive out of order", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const election = client.election("job");
  const campaign = await election.campaign("one").wait();
  const observer = await election.observe();
  const { target, watcher } = observer as unknown as {
    target: { calls: ours.ICallable };
    watcher: ours.Watcher;
  };
  const { calls } = target;
  const exec = calls.exec.bind(calls);
  const seen: (string | undefined)[] = [];
  observer.on("change", (value) => seen.push(value));
  let deliver: (() => void) | undefined;
  // The response to the first read stays on its way.
  calls.exec = async <T>(...call: Parameters<typeof exec>) => {
    const response = await exec<T>(...call);
    if (call[1] === "range" && deliver === undefined)
      await new Promise<void>((resolve) => {
        deliver = resolve;
      });
    return response;
  };
  await campaign.proclaim("two");
  await until(() => deliver !== undefined);
  const told = once(watcher, "data");
  await campaign.proclaim("three");
  await told;
  // What was asked before this has been answered.
  await client.get("k");
  deliver?.();
  await until(() => seen.length === 2);
  expect(seen).toEqual(["two", "three"]);
  client.close();
});

test("a watcher that is cancelled during its comparison ends", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = await client.watch().prefix("k").create();
  const inside = watcher as unknown as {
    watch: { finish(error: Error): void };
    resync(revision: number): Promise<number>;
  };
  const resync = inside.resync.bind(watcher);
  inside.resync = async (revision) => {
    const found = await resync(revision);
    await watcher.cancel();
    return found;
  };
  const end = once(watcher, "end");
  inside.watch.finish(new WatchCanceledError(11, "compacted", 1, undefined));
  await end;
  client.close();
});

test("a watch that starts in compacted history fails instead of missing changes", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const before = await client.put("k").value("seen");
  const { header } = await client.put("k").value("not seen");
  await client.kv.compact({ revision: header.revision });
  const watcher = await client.watch().key("k").startRevision(before.header.revision).create();
  const [error] = await once(watcher, "error");
  expect(error).toMatchObject({ message: expect.stringContaining("compacted") });
  client.close();
});

test("a watch that was reading old events resumes from the last one after a compaction", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const watcher = await client.watch().prefix("k").create();
  const inside = watcher as unknown as { watch: Watcher; resync(revision: number): Promise<number> };
  const compared = new Promise((resolve) => {
    inside.resync = async (revision) => {
      resolve(revision);
      return revision;
    };
  });
  // The server has sent the first of many.
  const kv = Object.assign(new KeyValue(), { key: Buffer.from("k1"), modRevision: 5 });
  const header = Object.assign(new ResponseHeader(), { revision: 2000 });
  const events = [{ type: "put" as const, kv, prevKv: undefined }];
  inside.watch.deliver({ header, events, created: false, progress: false });
  inside.watch.finish(new WatchCanceledError(11, "compacted", 1, undefined));
  expect(await compared).toBe(5);
  client.close();
});

test("mocked responses may have strings in place of buffers", async () => {
  const client = new ours.Etcd3();
  const response = { kvs: [{ key: "k", value: "v" }], count: "1" };
  client.mock({ exec: async <T>() => response as T });
  expect(await client.getAll().strings()).toEqual({ k: "v" });
  expect(await client.getAll().keys()).toEqual(["k"]);
  client.mock({ exec: async <T>() => ({ count: "0" }) as T });
  expect(await client.get("k").exists()).toBe(false);
  const leader = { key: Buffer.from("election/job/7"), value: "me" };
  client.mock({ exec: async <T>() => ({ kvs: [leader] }) as T });
  expect(await client.election("job").leader()).toBe("me");
  client.close();
});

test("a client opens no connection before its first call", async () => {
  let connections = 0;
  const server = createServer(() => connections++).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${(server.address() as AddressInfo).port}` });
  // A connection of the client would have been the first.
  const own = connect((server.address() as AddressInfo).port, "127.0.0.1");
  await until(() => connections > 0);
  expect(connections).toBe(1);
  own.destroy();
  client.close();
  server.close();
});

test("nothing is written after its deadline", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  await client.put("k").value("before");
  for (let i = 0; i < 20; i++) {
    const late = client
      .put("k")
      .value("late")
      .options({ deadline: Date.now() - 1 });
    await expect(late.exec()).rejects.toThrow(ours.GRPCDeadlineExceededError);
  }
  expect(await client.get("k")).toBe("before");
  client.close();
});

test("a lease grant is retried only until its deadline", async () => {
  const client = new ours.Etcd3({ hosts: "127.0.0.1:1" });
  const lease = client.lease(600, { deadline: Date.now() + 100 });
  lease.on("lost", () => {});
  await expect(lease.grant()).rejects.toThrow(ours.GRPCDeadlineExceededError);
  client.close();
});

test("an election without a server reports the errors of etcd3", async () => {
  const client = new ours.Etcd3({ hosts: "127.0.0.1:1" });
  const leader = client.election("job").leader();
  await expect(leader).rejects.toThrow(ours.GRPCUnavailableError);
  client.close();
});

test("the server alone limits the size of requests", async () => {
  await using server = await Etcd.start({ ...LISTEN, maxRequestBytes: 8 << 20 }, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  await client.put("k").value(Buffer.alloc(4 << 20));
  expect((await client.get("k").buffer())?.length).toBe(4 << 20);
  client.close();
});

test("with certificates a client uses TLS", () => {
  const credentials = { rootCertificate: Buffer.from("pem") };
  expect(clientConfig({ hosts: "http://a:1", credentials }).endpoints).toEqual(["https://a:1"]);
});

test("the metadata of a call does not replace its user's token", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const hosts = `127.0.0.1:${server.clientPort()}`;
  const client = new ours.Etcd3({ hosts, auth: { username: "root", password: "secret" } });
  await client.role("root").create();
  await (await client.user("root").create("secret")).addRole("root");
  await client.auth.authEnable();
  const metadata = { getMap: () => ({ trace: "7" }) };
  await client.put("k").value("v").options({ metadata });
  expect(await client.get("k")).toBe("v");
  client.close();
});

test("calls of a single service have the same types as in etcd3", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const { leader } = await client.maintenance.status({ deadline: Date.now() + 10_000 });
  const { members } = await client.cluster.memberList({});
  expect(members[0].ID.length).toBe(leader.length);
  client.close();
});

test("a lease reports an unreachable server, and the call options of a login apply", async () => {
  const server = await Etcd.start(LISTEN, { memory: true });
  const hosts = `127.0.0.1:${server.clientPort()}`;
  const client = new ours.Etcd3({ hosts });
  const lease = client.lease(60);
  await new Promise<void>((resolve) => lease.on("keepaliveSucceeded", () => resolve()));
  const failed = once(lease, "keepaliveFailed");
  const auth = { username: "u", password: "p", callOptions: { deadline: new Date(0) } };
  const late = new ours.Etcd3({ hosts, auth });
  await expect(late.get("a").string()).rejects.toThrow(ours.GRPCDeadlineExceededError);
  await server.stop();
  expect((await failed)[0]).toBeInstanceOf(Error);
  for (const one of [client, late]) one.close();
});

test("a lease reports each renewal", async () => {
  await using server = await Etcd.start(LISTEN, { memory: true });
  const client = new ours.Etcd3({ hosts: `127.0.0.1:${server.clientPort()}` });
  const lease = client.lease(1);
  const seen: string[] = [];
  for (const name of ["keepaliveFired", "keepaliveSucceeded"] as const) lease.on(name, () => seen.push(name));
  await until(() => seen.length >= 4);
  expect(seen.slice(0, 4)).toEqual([
    "keepaliveFired",
    "keepaliveSucceeded",
    "keepaliveFired",
    "keepaliveSucceeded",
  ]);
  client.close();
});
