// Tests the option `credentials`, including a callback that fails.

import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { rpcpb, StatusCode } from "#proto";
import { until } from "#testing";
import type { GivenCredentials } from "./config.js";
import { FakeCluster } from "./testkit.js";
import { CallFailure } from "./transport.js";

test("a failing credentials function fails the call with its reason, and is called again later", async () => {
  const results: (() => GivenCredentials)[] = [
    () => {
      throw new Error("no answer from the vault");
    },
    () => undefined as never,
    () => ({ token: "t" }),
  ];
  const client = new FakeCluster().client([1], { credentials: () => results.shift()!() });
  const failed = "etcdclient: the client's `credentials` failed: ";
  await expect(client.kv.get("a")).rejects.toMatchObject({
    message: `${failed}no answer from the vault`,
    retryable: true,
  });
  await expect(client.kv.get("a")).rejects.toThrow(
    `${failed}their result must be { username, password } or { token }, not undefined`,
  );
  expect((await client.kv.get("a")).count).toBe(0);
  client.close();
});

test("a lease survives a temporary failure of the credentials function", async () => {
  const cluster = new FakeCluster();
  let asked = 0;
  const credentials = (): GivenCredentials => {
    if (++asked < 3) throw new Error("no answer from the vault");
    return { token: "t" };
  };
  const client = cluster.client([1], { credentials });
  client.lease.keepAlive(7n);
  await until(() => cluster.streams[0]?.messages.length === 1);
  client.close();
});

test("a single lease renewal replaces an expired token", async () => {
  const cluster = new FakeCluster();
  let tokens = 0;
  const client = cluster.client([1], { credentials: () => ({ token: `t${++tokens}` }) });
  const renewal = client.lease.keepAliveOnce(7n);
  await until(() => cluster.streams.length === 1);
  const rejection = new CallFailure(StatusCode.Unauthenticated, "etcdserver: invalid auth token");
  cluster.streams[0].observer.onEnd(rejection);
  await until(() => cluster.streams.length === 2);
  const { metadata, observer } = cluster.streams[1];
  expect(metadata["token"]).toBe("t2");
  const response = create(rpcpb.LeaseKeepAliveResponseSchema, { ID: 7n, TTL: 9n });
  observer.onMessage(toBinary(rpcpb.LeaseKeepAliveResponseSchema, response));
  expect((await renewal).ttl).toBe(9);
  client.close();
});
