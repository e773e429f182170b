// Tests what subscribers of the diagnostics channels see of a call, and the metadata that they can add.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ErrPermissionDenied } from "#proto";
import type { ObservedCall } from "./observed-call.js";
import { FakeCluster } from "./testkit.js";
import { CallFailure, type CallSettings } from "./transport.js";

let began: ObservedCall[];
let ended: ObservedCall[];

const onStart = (message: unknown): void => {
  const call = message as ObservedCall;
  began.push({ ...call });
  call.metadata["traceparent"] = "00-1-2-01";
};
const onEnd = (message: unknown): void => void ended.push(message as ObservedCall);

beforeEach(() => {
  began = [];
  ended = [];
  subscribe("etcd-ts:call:start", onStart);
  subscribe("etcd-ts:call", onEnd);
});

afterEach(() => {
  unsubscribe("etcd-ts:call:start", onStart);
  unsubscribe("etcd-ts:call", onEnd);
});

test("a call is observed once across its attempts, and carries what a subscriber adds", async () => {
  const cluster = new FakeCluster();
  const tries: CallSettings[] = [];
  cluster.handler = (_port, _path, settings) => {
    tries.push(settings);
    return tries.length === 1 ? new CallFailure(14, "lost") : new Uint8Array(0);
  };
  const client = cluster.client();
  await client.kv.get("a");
  expect(began).toMatchObject([{ method: "/etcdserverpb.KV/Range", endpoint: undefined }]);
  expect(ended).toMatchObject([
    { method: "/etcdserverpb.KV/Range", endpoint: "127.0.0.1:1", error: undefined },
  ]);
  expect(ended[0].ms).toBeGreaterThan(0);
  expect(tries.map(({ metadata }) => metadata["traceparent"])).toEqual(["00-1-2-01", "00-1-2-01"]);
  client.close();
});

test("a failed call is observed with its error, which names the call", async () => {
  const cluster = new FakeCluster();
  cluster.handler = () => new CallFailure(ErrPermissionDenied.code, ErrPermissionDenied.message);
  const client = cluster.client();
  const put = client.kv.put("secret/key", "x").catch((error: unknown) => error);
  const where = { method: "/etcdserverpb.KV/Put", endpoint: "127.0.0.1:1", key: "secret/key" };
  expect(await put).toMatchObject({ message: ErrPermissionDenied.message, ...where });
  expect(ended).toMatchObject([{ error: await put }]);
  client.close();
});
