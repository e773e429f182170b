// Tests the requests that locks and elections send, which must also work with Go etcd members.

import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { DeleteRangeRequest, decodeTxnRequest, RangeRequest, rpcpb, StatusCode } from "#proto";
import { turns, until } from "#testing";
import type { Session } from "../client.js";
import { op } from "../kv.js";
import { FakeCluster } from "../testkit.js";
import { CallFailure } from "../transport.js";
import { Claim } from "./claim.js";
import { Election } from "./election.js";
import { Hold } from "./hold.js";
import { Mutex } from "./mutex.js";

test("whether a key is still held is read from the leader, also without operations", async () => {
  const cluster = new FakeCluster();
  const asked: Uint8Array[] = [];
  cluster.handler = (_port, _path, _settings, request) => {
    asked.push(request);
    return toBinary(rpcpb.TxnResponseSchema, create(rpcpb.TxnResponseSchema, { succeeded: true }));
  };
  const client = cluster.client();
  const claim = new Claim({ client, lease: 7n, metadata: undefined }, Buffer.from("l/7"), 3);
  expect((await claim.whileHeld([])).isHeld).toBe(true);
  const [read] = decodeTxnRequest(asked[0])?.success ?? [];
  expect(read).toBeInstanceOf(RangeRequest);
  expect((read as RangeRequest).serializable).toBe(false);
  client.close();
});

test.each([
  ["lock", (session: Session, signal: AbortSignal) => new Mutex(session, "l").lock({ signal })],
  [
    "leadership",
    (session: Session, signal: AbortSignal) =>
      new Election(session.client, "l").campaign(session, "", { signal }),
  ],
])("an abandoned %s is released, even if the response to its request was lost", async (_what, take) => {
  const cluster = new FakeCluster();
  const abort = new AbortController();
  const deleted: unknown[] = [];
  let requests = 0;
  cluster.handler = (_port, _path, _settings, request) => {
    const [first] = decodeTxnRequest(request)?.success ?? [];
    if (first instanceof DeleteRangeRequest) deleted.push(first);
    // The first request creates the key, and the second finds it.
    else if (++requests === 1) return new CallFailure(StatusCode.Unavailable, "connection reset");
    else abort.abort();
    const range = { kvs: [{ key: Buffer.from("l/7"), createRevision: 5n }] };
    const responses = [1, 2].map(() => ({ response: { case: "responseRange" as const, value: range } }));
    return toBinary(rpcpb.TxnResponseSchema, create(rpcpb.TxnResponseSchema, { responses }));
  };
  const client = cluster.client();
  const { signal: lost } = new AbortController();
  const session = { client, lease: 7n, metadata: undefined, lost, ended: lost } as Session;
  await expect(take(session, abort.signal)).rejects.toThrow("context canceled");
  await until(() => deleted.length === 1);
  client.close();
});

test.each(["Txn", "Range"])(
  "a lock that is abandoned during its %s is free when the call returns",
  async (last) => {
    const cluster = new FakeCluster();
    let abort = new AbortController();
    const granted = create(rpcpb.LeaseGrantResponseSchema, { ID: 7n, TTL: 60n });
    const holder = { kvs: [{ key: Buffer.from("l/1"), createRevision: 3n }], header: { revision: 5n } };
    const responses = [1, 2].map(() => ({ response: { case: "responseRange" as const, value: holder } }));
    const requested = { header: { revision: 5n }, succeeded: true, responses };
    const answers: Record<string, Uint8Array> = {
      LeaseGrant: toBinary(rpcpb.LeaseGrantResponseSchema, granted),
      Txn: toBinary(rpcpb.TxnResponseSchema, create(rpcpb.TxnResponseSchema, requested)),
      Range: toBinary(rpcpb.RangeResponseSchema, create(rpcpb.RangeResponseSchema, holder)),
    };
    const answered: string[] = [];
    cluster.handler = async (_port, path) => {
      const name = path.replace(/.*\//, "");
      if (name === last) abort.abort();
      await turns();
      answered.push(name);
      return answers[name] ?? new Uint8Array(0);
    };
    const client = cluster.client();
    await expect(client.lock("l", { signal: abort.signal })).rejects.toThrow("context canceled");
    expect(answered).toContain("LeaseRevoke");

    answered.length = 0;
    abort = new AbortController();
    const { signal: lost } = new AbortController();
    const session = { client, lease: 7n, metadata: undefined, lost, ended: lost } as Session;
    await expect(new Mutex(session, "l").lock({ signal: abort.signal })).rejects.toThrow("context canceled");
    expect(answered.filter((name) => name === "Txn")).toHaveLength(2);
    client.close();
  },
);

test.each([
  ["given up", (mutex: Mutex, signal: AbortSignal) => mutex.lock({ signal }).catch(() => undefined)],
  ["tried", (mutex: Mutex) => mutex.tryLock()],
])(
  "a lock that is %s in an outage is free afterwards, although its session continues",
  async (_how, take) => {
    const cluster = new FakeCluster();
    const holder = { kvs: [{ key: Buffer.from("l/1"), createRevision: 3n }], header: { revision: 5n } };
    const own = { kvs: [{ key: Buffer.from("l/7"), createRevision: 5n }] };
    const responses = [own, holder].map((value) => ({ response: { case: "responseRange" as const, value } }));
    const abort = new AbortController();
    let deletions = 0;
    cluster.handler = (_port, path, _settings, request) => {
      if (path.endsWith("Range")) {
        abort.abort();
        return toBinary(rpcpb.RangeResponseSchema, create(rpcpb.RangeResponseSchema, holder));
      }
      const [first] = decodeTxnRequest(request)?.success ?? [];
      if (first instanceof DeleteRangeRequest && ++deletions < 3)
        return new CallFailure(StatusCode.Unavailable, "connection reset");
      return toBinary(rpcpb.TxnResponseSchema, create(rpcpb.TxnResponseSchema, { responses }));
    };
    const client = cluster.client([1], { maxUnaryRetries: 1 });
    const { signal: lost } = new AbortController();
    const session = { client, lease: 7n, metadata: undefined, lost, ended: lost } as Session;
    expect(await take(new Mutex(session, "l"), abort.signal)).toBe(undefined);
    await until(() => deletions === 3);
    client.close();
  },
);

test("a session keeps its leadership when it abandons a second campaign", async () => {
  const cluster = new FakeCluster();
  const abort = new AbortController();
  const range = { kvs: [{ key: Buffer.from("l/7"), createRevision: 5n }] };
  const responses = [1, 2].map(() => ({ response: { case: "responseRange" as const, value: range } }));
  const found = toBinary(rpcpb.TxnResponseSchema, create(rpcpb.TxnResponseSchema, { responses }));
  cluster.handler = () => found;
  const client = cluster.client();
  const { signal: lost } = new AbortController();
  const session = { client, lease: 7n, metadata: undefined, lost, ended: lost } as Session;
  const election = new Election(client, "l");
  await election.campaign(session, "");
  cluster.handler = () => {
    abort.abort();
    return found;
  };
  await expect(election.campaign(session, "", { signal: abort.signal })).rejects.toThrow("context canceled");
  await turns();
  expect(cluster.calls).toEqual(["1 Txn", "1 Txn"]);
  client.close();
});

test("a lost session holds no lock, and reports the cause", () => {
  const session = { lost: AbortSignal.abort(new Error("not renewed")) } as Session;
  expect(() => new Hold(session, { key: Buffer.from("l/7"), revision: 3 }, "the lock")).toThrow(
    "not renewed",
  );
});

test("a holder learns of its loss from a rejected write before its watch reports it", async () => {
  const cluster = new FakeCluster();
  const key = { kvs: [{ key: Buffer.from("l/7"), createRevision: 5n }] };
  const responses = [1, 2].map(() => ({ response: { case: "responseRange" as const, value: key } }));
  const granted = create(rpcpb.LeaseGrantResponseSchema, { ID: 7n, TTL: 60n });
  cluster.handler = (_port, path, _settings, request) => {
    if (path.endsWith("LeaseGrant")) return toBinary(rpcpb.LeaseGrantResponseSchema, granted);
    if (!path.endsWith("Txn")) return new Uint8Array(0);
    // Only the write of a holder has one operation.
    const succeeded = decodeTxnRequest(request)?.success.length !== 1;
    const answer = create(rpcpb.TxnResponseSchema, { header: { revision: 5n }, succeeded, responses });
    return toBinary(rpcpb.TxnResponseSchema, answer);
  };
  const client = cluster.client();
  const working = client.lock("l", (lock) => lock.whileHeld([op.put("a", "b")]));
  await expect(working).rejects.toThrow("the lock was lost: its key was deleted");

  let terms = 0;
  await client.lead("l", "", async (leadership) => {
    if (++terms === 1) await leadership.whileLeader([op.put("a", "b")]);
  });
  expect(terms).toBe(2);
  client.close();
});

test("a client that waits for a lock moves away from a partitioned member", async () => {
  const cluster = new FakeCluster();
  const older = { kvs: [{ key: Buffer.from("l/1"), createRevision: 3n }], header: { revision: 5n } };
  const responses = [1, 2].map(() => ({ response: { case: "responseRange" as const, value: older } }));
  let found: typeof older | undefined = older;
  cluster.handler = (_port, path) => {
    if (path.endsWith("Range"))
      return toBinary(rpcpb.RangeResponseSchema, create(rpcpb.RangeResponseSchema, found));
    const answer = create(rpcpb.TxnResponseSchema, { header: older.header, succeeded: true, responses });
    return toBinary(rpcpb.TxnResponseSchema, answer);
  };
  const client = cluster.client();
  const { signal: lost } = new AbortController();
  const session = { client, lease: 7n, metadata: undefined, lost, ended: lost } as Session;
  const waiting = new Mutex(session, "l").lock();
  await until(() => cluster.streams[0]?.creations.length === 1);
  expect(cluster.streams[0].metadata["hasleader"]).toBe("true");
  found = undefined;
  cluster.streams[0].observer.onEnd(new CallFailure(StatusCode.Unavailable, "etcdserver: no leader"));
  expect((await waiting).revision).toBe(5);
  client.close();
});
