// Tests that clients and peers do not consider a failed member alive while its process keeps running.

import { afterEach, expect, test } from "vitest";
import type { EtcdSettings } from "#config";
import { ZapShapedLogger } from "#observability";
import { healthpb, rpcpb, StatusCode } from "#proto";
import { freePort, serverOf, TestClient } from "../../test/support/index.js";
import { Etcd } from "./etcd.js";

const open: { close(): Promise<void> | void }[] = [];

afterEach(async () => {
  for (const one of open.splice(0).reverse()) await one.close();
});

async function start(changes: EtcdSettings = {}): Promise<{ etcd: Etcd; client: TestClient }> {
  const logger = new ZapShapedLogger("error", "json", { write: () => {} });
  const settings = { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], ...changes };
  const etcd = await Etcd.start(settings, { memory: true, logger });
  const client = new TestClient(`127.0.0.1:${etcd.clientPort()}`);
  open.push({ close: () => etcd.stop() }, client);
  return { etcd, client };
}

test("a failed member closes its client streams, so that clients move to another member", async () => {
  const { etcd, client } = await start();
  const watch = client.bidi(rpcpb.Watch.method.watch);
  watch.send({ requestUnion: { case: "createRequest", value: { key: Buffer.from("k") } } });
  const renewals = client.bidi(rpcpb.Lease.method.leaseKeepAlive);
  renewals.send({ ID: 1n });
  const health = client.serverStream(healthpb.Health.method.watch, {});
  for (const stream of [watch, renewals, health]) await stream.message();
  serverOf(etcd).fail(new Error("the disk is gone"));
  // A stream that is still open at the end of the grace period loses its connection and gets no such message.
  const status = { code: StatusCode.Unavailable, message: "etcdserver: server stopped" };
  for (const stream of [watch, renewals, health]) expect((await stream.all()).status).toMatchObject(status);
});

test("a failed member fails its health checks, and its metrics show no leader", async () => {
  const url = `http://127.0.0.1:${await freePort()}`;
  const { etcd } = await start({ listenMetricsUrls: [url] });
  const get = (path: string): Promise<Response> => fetch(`${url}/${path}`);
  const checks = ["health", "health?serializable=true", "livez", "readyz"];
  for (const check of checks) expect((await get(check)).status).toBe(200);
  serverOf(etcd).fail(new Error("the disk is gone"));
  for (const check of checks) {
    const answer = await get(check);
    expect(answer.status).toBe(503);
    expect(await answer.text()).toContain("etcdserver: server stopped");
  }
  const metrics = await (await get("metrics")).text();
  for (const name of ["has", "is"]) expect(metrics).toContain(`\netcd_server_${name}_leader 0\n`);
});

test("a failed member stops listening, as if its process had exited", async () => {
  const peerUrl = `http://127.0.0.1:${await freePort()}`;
  const { etcd } = await start({ listenPeerUrls: [peerUrl] });
  const urls = [peerUrl, `http://127.0.0.1:${etcd.clientPort()}`];
  for (const url of urls) expect((await fetch(`${url}/version`)).status).toBe(200);
  serverOf(etcd).fail(new Error("the disk is gone"));
  for (const url of urls) await expect(fetch(`${url}/version`)).rejects.toThrow("fetch failed");
});
