// Tests that the calls of a lost connection are cancelled over several event-loop iterations.

import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test, vi } from "vitest";
import { DeleteRangeRequest, decodeTxnRequest, lockpb, messageBytes, rpcpb } from "#proto";
import { until } from "#testing";
import { FakeCluster } from "../client/testkit.js";
import { type ProxyCall, respond } from "./call.js";
import { lockHandlers } from "./concurrency.js";

test("only some of a thousand calls are aborted at once, and the others follow", async () => {
  let aborted = 0;
  for (let i = 0; i < 1000; i++) {
    const call: ProxyCall = { cancelled: true, reply() {}, fail() {} };
    respond(call, (signal) => new Promise(() => signal.addEventListener("abort", () => aborted++)));
    call.observer?.onCancel?.();
  }
  expect(aborted).toBeLessThan(100);
  await until(() => aborted === 1000);
});

test("a cancelled call that wins a lock before it is aborted deletes its key", async () => {
  const cluster = new FakeCluster();
  const operations: unknown[] = [];
  cluster.handler = (_port, _path, _settings, request) => {
    operations.push(decodeTxnRequest(request)?.success[0]);
    const responses = [1, 2].map(() => ({ response: { case: "responseRange" as const, value: {} } }));
    const won = { header: { revision: 5n }, succeeded: true, responses };
    return toBinary(rpcpb.TxnResponseSchema, create(rpcpb.TxnResponseSchema, won));
  };
  const client = cluster.client();
  const { Lock: lock } = lockHandlers((_call, work) => work(client));
  const call = { cancelled: true, reply: vi.fn(), fail: vi.fn(), send: vi.fn(), end: vi.fn() };
  lock(call, messageBytes(lockpb.LockRequestSchema, { lease: 7n }));
  await until(() => call.fail.mock.calls.length === 1);
  expect(operations.at(-1)).toBeInstanceOf(DeleteRangeRequest);
  client.close();
});
