// The gRPC proxy in front of a reference member, seen through this package's client.

import { create } from "@bufbuild/protobuf";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { SILENT, utf8, utf8Text } from "#base";
import { Client, compare, type EtcdError, op, type Watcher, type WatchResponse } from "#client";
import { ErrCompacted, ErrLeaseNotFound, lockpb } from "#proto";
import { type GrpcProxy, type GrpcProxyOptions, startGrpcProxy } from "#proxy";
import { TlsRules } from "#rpc";
import { until } from "#testing";
import { freePort, have, newMember, type ProcessMember } from "../../support/index.js";
import { Authority } from "../client/certificates.js";

describe.skipIf(!have("reference"))("grpc-proxy", () => {
  let member: ProcessMember;
  let direct: Client;
  const proxies: GrpcProxy[] = [];
  const clients: Client[] = [];

  async function start(
    options: Partial<GrpcProxyOptions> = {},
  ): Promise<{ proxy: GrpcProxy; client: Client }> {
    const proxy = await startGrpcProxy({
      client: { endpoints: [member.endpoint] },
      listenAddress: "127.0.0.1:0",
      ...options,
    });
    proxies.push(proxy);
    return { proxy, client: connect(proxy) };
  }

  function connect({ port }: GrpcProxy): Client {
    const client = new Client({ endpoints: [`127.0.0.1:${port}`] });
    clients.push(client);
    return client;
  }

  async function text({ port }: GrpcProxy, path: string): Promise<string> {
    return (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  }

  beforeAll(async () => {
    member = newMember("reference");
    await member.start();
    direct = new Client({ endpoints: [member.endpoint] });
  });

  afterAll(async () => {
    for (const client of [direct, ...clients]) client?.close();
    for (const proxy of proxies) await proxy.close();
    await member?.destroy();
  });

  test("forwards keys, transactions, leases, locks and errors", async () => {
    const { client } = await start();
    await client.kv.put("kv/a", "1");
    expect(utf8Text((await client.kv.put("kv/a", "2", { prevKv: true })).prevKv!.value)).toBe("1");
    const txn = await client.kv.txn({
      compare: [compare.value("kv/a", "=", "2")],
      success: [op.get("kv/a"), op.txn({ success: [op.put("kv/b", "3")] })],
    });
    expect([txn.succeeded, txn.responses.map(({ type }) => type)]).toEqual([true, ["get", "txn"]]);
    expect((await client.kv.delete("kv/", { prefix: true, prevKv: true })).prevKvs).toHaveLength(2);
    const future = await client.kv
      .get("a", { revision: 1_000_000 })
      .catch((error: EtcdError) => error.status);
    expect(future).toBe(
      "rpc error: code = OutOfRange desc = etcdserver: mvcc: required revision is a future revision",
    );
    const { id } = await client.lease.grant(60);
    const request = create(lockpb.LockRequestSchema, { name: utf8("l"), lease: id });
    const { key } = await client.call(lockpb.Lock.method.lock, request);
    expect(utf8Text(key)).toBe(`l/${id.toString(16)}`);
    expect((await client.lease.timeToLive(id, { keys: true })).keys.map(utf8Text)).toEqual([utf8Text(key)]);
    expect((await client.maintenance.status()).leader).not.toBe(0n);
    let bytes = 0;
    for await (const { blob } of client.maintenance.snapshot()) bytes += blob.length;
    expect(bytes % 512).toBe(32);
    await expect(client.kv.rangeStream("a").next()).rejects.toThrow(
      "RangeStream is not supported by the gRPC proxy",
    );
  });

  /** Reads events until `count` of them have arrived. */
  async function take(responses: AsyncIterator<WatchResponse>, count: number): Promise<string[]> {
    const seen: string[] = [];
    while (seen.length < count) {
      const { value, done } = await responses.next();
      if (done === true) break;
      for (const { type, kv, prevKv } of value.events)
        seen.push(`${type} ${utf8Text(kv.key)}@${kv.version}${prevKv === undefined ? "" : " prev"}`);
    }
    return seen;
  }

  async function watching(watcher: Watcher): Promise<AsyncIterator<WatchResponse>> {
    const responses = watcher[Symbol.asyncIterator]();
    expect((await responses.next()).value?.created).toBe(true);
    return responses;
  }

  test("shares one watch among many watchers, each with its own options", async () => {
    const { client, proxy } = await start();
    const other = connect(proxy);
    const first = (await client.kv.put("w/a", "1")).header.revision;
    const options = { prefix: true, createdNotify: true } as const;
    const watchers = [
      client.watch.create("w/", options),
      other.watch.create("w/", { ...options, prevKv: true }),
      other.watch.create("w/", { ...options, filters: ["put"] }),
      client.watch.create("w/", { ...options, startRevision: first }),
    ];
    const responses = await Promise.all(watchers.map(watching));
    await client.kv.put("w/a", "2");
    await direct.kv.delete("w/a");
    const now = ["put w/a@2", "delete w/a@0"];
    expect(await take(responses[0], 2)).toEqual(now);
    expect(await take(responses[1], 2)).toEqual(now.map((event) => `${event} prev`));
    expect(await take(responses[2], 1)).toEqual(["delete w/a@0"]);
    expect(await take(responses[3], 3)).toEqual(["put w/a@1", ...now]);
    // By now the watcher from the past has caught up and shares the watch of the others.
    await client.kv.put("w/b", "");
    for (const i of [0, 1, 3]) expect(await take(responses[i], 1)).toEqual(["put w/b@1"]);
    expect(await text(proxy, "/proxy/metrics")).toContain("etcd_grpc_proxy_watchers_coalescing_total 3\n");
    client.watch.requestProgress();
    for (const i of [0, 3]) expect((await responses[i].next()).value?.progress).toBe(true);
    for (const watcher of watchers) watcher.close();
  });

  test("ends watches of compacted history, and rejects empty ranges", async () => {
    const { client } = await start();
    await client.kv.put("c", "1");
    const { revision } = (await client.kv.put("c", "2")).header;
    await client.kv.compact(revision, { physical: true });
    const compacted = client.watch.create("c", { startRevision: 1 });
    await expect(take(compacted[Symbol.asyncIterator](), 1)).rejects.toMatchObject({
      row: ErrCompacted,
      compactRevision: revision,
    });
    const empty = client.watch.create("z", { rangeEnd: "a" });
    await expect(take(empty[Symbol.asyncIterator](), 1)).rejects.toThrow("mvcc: watcher range is empty");
  });

  test("loses nothing for a watcher that does not read for a while", async () => {
    const { client, proxy } = await start();
    const fast = connect(proxy);
    const slow = client.watch.create("s/", { prefix: true, createdNotify: true });
    const quick = fast.watch.create("s/", { prefix: true, createdNotify: true });
    const [late, prompt] = await Promise.all([watching(slow), watching(quick)]);
    const count = 1500;
    const value = "x".repeat(5000);
    for (let i = 0; i < count; i += 50)
      await Promise.all(Array.from({ length: 50 }, (_, k) => direct.kv.put(`s/${i + k}`, value)));
    const expected = await take(prompt, count);
    expect(new Set(expected).size).toBe(count);
    expect(await take(late, count)).toEqual(expected);
    for (const watcher of [slow, quick]) watcher.close();
  });

  test("renews a lease for all who keep it alive, until it is revoked", async () => {
    const { client, proxy } = await start();
    const { id } = await client.lease.grant(60);
    const others = Array.from({ length: 5 }, () => connect(proxy));
    const answers = await Promise.all(others.map((other) => other.lease.keepAliveOnce(id)));
    expect(answers.map(({ ttl }) => ttl)).toEqual(others.map(() => 60));
    await client.lease.revoke(id);
    await expect(others[0].lease.keepAliveOnce(id)).rejects.toMatchObject({ row: ErrLeaseNotFound });
  });

  test("shows a namespace as if it were the whole cluster", async () => {
    const { client } = await start({ namespace: "ns/" });
    await direct.kv.put("outside", "");
    const watcher = client.watch.create("", { prefix: true, createdNotify: true });
    const responses = await watching(watcher);
    const { id } = await client.lease.grant(60);
    await client.kv.put("a", "1", { lease: id });
    await client.kv.txn({ compare: [compare.version("a", "=", 1)], success: [op.put("b", "2")] });
    expect((await client.kv.get("", { prefix: true })).kvs.map(({ key }) => utf8Text(key))).toEqual([
      "a",
      "b",
    ]);
    expect(await take(responses, 2)).toEqual(["put a@1", "put b@1"]);
    expect((await client.lease.timeToLive(id, { keys: true })).keys.map(utf8Text)).toEqual(["a"]);
    expect((await direct.kv.get("ns/", { prefix: true })).count).toBe(2);
    await expect(client.kv.put("", "x")).rejects.toThrow("etcdserver: key is not provided");
    expect((await client.kv.delete("", { fromKey: true })).deleted).toBe(2);
    expect((await direct.kv.get("outside")).count).toBe(1);
    watcher.close();
  });

  test("lists the proxies in place of the members", async () => {
    const alone = await start({ advertiseClientUrl: "proxy.test:1" });
    expect((await alone.client.cluster.list()).members.map(({ clientUrls }) => clientUrls)).toEqual([
      ["proxy.test:1"],
    ]);
    const honest = await start({ advertiseClientUrl: "" });
    expect((await honest.client.cluster.list()).members[0].clientUrls).toEqual([`http://${member.endpoint}`]);
    const registry = { resolverPrefix: "proxies", resolverTtl: 5 };
    const [a] = [
      await start({ ...registry, advertiseClientUrl: "a.test:1" }),
      await start({ ...registry, advertiseClientUrl: "b.test:1" }),
    ];
    const known = async (): Promise<string[]> =>
      (await a.client.cluster.list()).members.flatMap(({ clientUrls }) => clientUrls).sort();
    await until(async () => (await known()).length === 2);
    expect(await known()).toEqual(["a.test:1", "b.test:1"]);
  });

  test("logs which endpoints it reaches, also those that come later", async () => {
    const lines: unknown[] = [];
    const info = (message: string, fields?: object): void => void lines.push([message, fields]);
    const autoSyncMs = 50;
    // The cluster knows the member by this name.
    const { clientUrls } = (await direct.cluster.list()).members[0];
    await start({ client: { endpoints: [member.endpoint], autoSyncMs }, logger: { ...SILENT, info } });
    await expect.poll(() => lines).toContainEqual(["connected to endpoint", { endpoint: clientUrls[0] }]);
  });

  test("reports health and metrics, its own and the cluster's", async () => {
    const { proxy } = await start();
    expect(JSON.parse(await text(proxy, "/health"))).toEqual({ health: "true", reason: "" });
    expect(await text(proxy, "/metrics")).toContain("etcd_server_has_leader 1");
    expect(await text(proxy, "/nothing")).toContain("404");
    const headers = { cookie: "a".repeat(20_000) };
    expect((await fetch(`http://127.0.0.1:${proxy.port}/health`, { headers })).status).toBe(200);
  });

  test("serves metrics without TLS at an http:// address, whatever its clients use", async () => {
    const { cert, key } = await (await Authority.create()).issue({ ips: ["127.0.0.1"] });
    const tls = new TlsRules({ cert: Buffer.from(cert), key: Buffer.from(key) });
    const metricsAddress = `http://127.0.0.1:${await freePort()}`;
    await start({ tls, metricsAddress });
    expect(await (await fetch(`${metricsAddress}/metrics`)).text()).toContain("etcd_server_has_leader 1");
  });
});
