// Tests the proxies in front of both servers, where their differences matter: health checks and progress requests.

import { describe, expect, onTestFinished, test } from "vitest";
import { Client, type Watcher, type WatchResponse } from "#client";
import { Etcd } from "#embed";
import { startGrpcProxy } from "#proxy";
import { until } from "#testing";
import { selectedTargets } from "../../support/index.js";
import { startMember } from "../client/member.js";

async function proxyOf(endpoints: readonly string[]) {
  const proxy = await startGrpcProxy({ client: { endpoints }, listenAddress: "127.0.0.1:0" });
  onTestFinished(() => proxy.close());
  const address = `127.0.0.1:${proxy.port}`;
  const connect = (): Client => {
    const client = new Client({ endpoints: [address] });
    onTestFinished(() => client.close());
    return client;
  };
  return { connect, health: async () => (await fetch(`http://${address}/health`)).status };
}

async function enableRbac({ auth }: Client): Promise<void> {
  await auth.addUser("root", undefined);
  await auth.grantRole("root", "root");
  await auth.enable();
}

async function next(watcher: Watcher): Promise<WatchResponse> {
  return (await watcher[Symbol.asyncIterator]().next()).value as WatchResponse;
}

describe.each(selectedTargets())("the gRPC proxy in front of %s", (target) => {
  let direct: Client;
  startMember(target, (started) => {
    direct = started.client;
  });

  test("responds to a progress request beside another client's watch of a future revision", async () => {
    const { connect } = await proxyOf(direct.endpoints);
    const [client, other] = [connect(), connect()];
    const startRevision = (await direct.kv.put("a", "")).header.revision + 3;
    const future = other.watch.create("future", { startRevision, progressNotify: true, createdNotify: true });
    const watcher = client.watch.create("key", { createdNotify: true });
    await Promise.all([next(future), next(watcher)]);
    // Some releases of the Go etcd report no progress of a new watch before the next write.
    if (target === "reference") await direct.kv.put("a", "");
    other.watch.requestProgress();
    client.watch.requestProgress();
    const { revision } = (await direct.kv.get("a")).header;
    expect(await next(watcher)).toMatchObject({ progress: true, header: { revision } });

    // The other client gets neither a progress nor an event from before its start.
    for (let i = 0; i < 3; i++) await direct.kv.put("future", "");
    expect((await next(future)).events[0]).toMatchObject({ kv: { modRevision: startRevision } });
  });

  test("is healthy with RBAC", async () => {
    const { health } = await proxyOf(direct.endpoints);
    await enableRbac(direct);
    await until(async () => (await health()) === 200);
  });
});

test("the gRPC proxy is unhealthy with RBAC if its member has no quorum", async () => {
  await using cluster = await Etcd.cluster(3, { memory: true });
  const { health } = await proxyOf([cluster.endpoints[0]]);
  await enableRbac(cluster.client({ endpoints: [cluster.endpoints[0]] }));
  await until(async () => (await health()) === 200);
  cluster.partition([0]);
  expect(await health()).toBe(503);
});
