import { afterEach, beforeEach, expect, test } from "vitest";
import { Etcd } from "#embed";
import { ZapShapedLogger } from "./logging/logger.js";

const logger = new ZapShapedLogger("error", "json", { write: () => {} });
let etcd: Etcd;

const start = (enablePprof: boolean): Promise<Etcd> =>
  Etcd.start(
    { listenPeerUrls: [], listenClientUrls: ["http://127.0.0.1:0"], enablePprof },
    { memory: true, logger },
  );
const ask = (path: string, init?: RequestInit): Promise<Response> =>
  fetch(`http://127.0.0.1:${etcd.clientPort()}${path}`, init);

beforeEach(async () => {
  etcd = await start(true);
});

afterEach(() => etcd.stop());

test("reports the Raft state with etcd's field names", async () => {
  expect(await (await ask("/debug/vars")).json()).toMatchObject({
    "raft.status": { raftState: "StateLeader", term: 2, leadtransferee: "0" },
  });
});

test("records profiles, one at a time", async () => {
  const [heap, refused] = await Promise.all([
    ask("/debug/pprof/heap?seconds=0.3"),
    ask("/debug/pprof/profile?seconds=0.3"),
  ]);
  expect([heap.status, refused.status].sort()).toEqual([200, 500]);
  const profile = await (await ask("/debug/pprof/profile?seconds=0.1")).text();
  expect(profile).toContain('"functionName":"(root)"');
});

test("changes the log level while the server runs", async () => {
  const put = (body: string): Promise<Response> => ask("/config/local/log", { method: "PUT", body });
  expect((await put('{"Level":"DEBUG"}')).status).toBe(204);
  expect(logger.isEnabled("debug")).toBe(true);
  expect((await put('{"Level":"LOUD"}')).status).toBe(400);
  expect((await put('{"Level":"error"}')).status).toBe(204);
  expect(logger.isEnabled("warn")).toBe(false);
});

test("has neither profiles nor the log level without --enable-pprof", async () => {
  await etcd.stop();
  etcd = await start(false);
  expect((await ask("/debug/pprof/profile")).status).toBe(404);
  expect((await ask("/config/local/log", { method: "PUT", body: '{"Level":"DEBUG"}' })).status).toBe(404);
  expect((await ask("/debug/vars")).status).toBe(200);
});
