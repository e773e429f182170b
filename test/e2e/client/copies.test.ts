// Tests two copies of the package in one process, as Next.js creates them: the client is from the sources, and
// everything that is used with it is from the CommonJS build.

import { createRequire } from "node:module";
import { expect, onTestFinished, test } from "vitest";
import * as own from "#client";
import * as ownEtcd3 from "../../../src/compat/etcd3/index.js";
import { startMember } from "./member.js";

const built = (name: string): unknown => createRequire(import.meta.url)(`../../../dist/cjs/${name}.js`);
const other = built("client") as typeof own;
const otherProto = built("proto") as typeof import("#proto");
const otherEtcd3 = built("compat-etcd3") as typeof ownEtcd3;
const { compare, op } = other;

let client: own.Client;

startMember("process", (started) => {
  ({ client } = started);
});

test("the copies have classes of their own", () => {
  expect(other.Client).not.toBe(own.Client);
});

test("a transaction takes the conditions and operations of another copy, also nested ones", async () => {
  await client.kv.put("txn/old", "x");
  const inner = op.txn({
    compare: [compare.value("txn/old", "=", "y")],
    failure: [op.put("txn/inner", "2")],
  });
  const { succeeded, responses } = await client.kv.txn({
    compare: [compare.modRevision("txn/none", "=", 0)],
    success: [
      op.put("txn/outer", "1"),
      own.op.txn({ success: [inner] }),
      op.get("txn/old"),
      op.delete("txn/gone"),
    ],
  });
  expect({ succeeded, types: responses.map(({ type }) => type) }).toEqual({
    succeeded: true,
    types: ["put", "txn", "get", "delete"],
  });
  expect(Object.fromEntries(await client.namespace("txn/").list())).toEqual({
    inner: "2",
    old: "x",
    outer: "1",
  });
});

test("an object that only looks like an operation or a condition is still rejected", async () => {
  await expect(client.kv.txn({ success: [{ ...op.put("a", "b") } as never] })).rejects.toThrow(TypeError);
  await expect(client.kv.txn({ compare: [{ ...compare.version("a", "=", 0) }] })).rejects.toThrow(TypeError);
  await expect(client.kv.txn({ compare: [op.get("a") as never] })).rejects.toThrow(TypeError);
});

test("a lock and a job write the operations of another copy", async () => {
  expect(await client.lock("held", (lock) => lock.whileHeld([op.put("written/lock", "1")]))).toBe(true);
  await client.enqueue("jobs/", "job");
  const stop = new AbortController();
  await client.work("jobs/", { signal: stop.signal }, async (_, { finish }) => {
    await finish([op.put("written/job", "2")]);
    stop.abort();
  });
  expect(Object.fromEntries(await client.namespace("written/").list())).toEqual({ job: "2", lock: "1" });
});

test("an error has its class and its row in every copy, and no other class", async () => {
  const error = (await client.kv
    .put("a", "b", { lease: 7n })
    .catch((error: unknown) => error)) as own.EtcdError;
  class ApplicationError extends other.EtcdError {}
  expect({
    etcdError: error instanceof other.EtcdError,
    row: error.row === otherProto.ErrLeaseNotFound,
    watchCanceled: error instanceof other.WatchCanceledError,
    subclass: error instanceof ApplicationError,
    ownSubclass: new ApplicationError(0, "") instanceof ApplicationError,
    canceledWatch: new own.WatchCanceledError(0, "", 0) instanceof other.WatchCanceledError,
    plainError: new Error() instanceof other.EtcdError,
    nothing: (undefined as unknown) instanceof other.EtcdError,
  }).toEqual({
    etcdError: true,
    row: true,
    watchCanceled: false,
    subclass: false,
    ownSubclass: true,
    canceledWatch: true,
    plainError: false,
    nothing: false,
  });
});

test("mutexes of two copies on one session exclude each other", async () => {
  await using session = await own.Session.create(client);
  const first = await new own.Mutex(session, "mutex").lock();
  const second = new other.Mutex(session, "mutex");
  expect(await second.tryLock()).toBeUndefined();
  await first.unlock();
  expect(await second.tryLock()).toBeDefined();
});

test("every error class of the replacement for etcd3 is recognized by another copy", async () => {
  const classes = Object.entries(ownEtcd3).filter(([, value]) =>
    Object.prototype.isPrototypeOf.call(Error, value),
  );
  expect(classes.length).toBeGreaterThan(30);
  const unrecognized = classes.filter(
    ([name, Own]) => !(new (Own as ErrorConstructor)() instanceof Reflect.get(otherEtcd3, name)),
  );
  expect(unrecognized).toEqual([]);
  expect(otherEtcd3.isRecoverableError(new ownEtcd3.GRPCUnavailableError())).toBe(true);

  const etcd3 = new ownEtcd3.Etcd3({ hosts: client.endpoints });
  onTestFinished(() => etcd3.close());
  const error = await etcd3
    .put("a")
    .lease("7")
    .exec()
    .catch((error: unknown) => error);
  expect(error).toBeInstanceOf(otherEtcd3.EtcdLeaseInvalidError);
  expect(error).not.toBeInstanceOf(otherEtcd3.EtcdLockFailedError);
});
