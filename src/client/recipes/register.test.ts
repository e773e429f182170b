import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { utf8Text } from "#base";
import { decodeTxnRequest, PutRequest, rpcpb, StatusCode } from "#proto";
import { turns, until } from "#testing";
import { FakeCluster } from "../testkit.js";
import { CallFailure } from "../transport.js";

test("restoring a lost key does not undo an update that overtook it", async () => {
  const cluster = new FakeCluster();
  let value = "";
  let writes = 0;
  let apply = (): void => {};
  const written = (): Uint8Array => {
    const range = { kvs: [{ key: Buffer.from("k"), createRevision: 5n }] };
    const responses = [
      { response: { case: "responsePut" as const, value: {} } },
      { response: { case: "responseRange" as const, value: range } },
    ];
    return toBinary(rpcpb.TxnResponseSchema, create(rpcpb.TxnResponseSchema, { succeeded: true, responses }));
  };
  cluster.handler = (_port, path, _settings, request) => {
    if (path.endsWith("LeaseGrant"))
      return toBinary(
        rpcpb.LeaseGrantResponseSchema,
        create(rpcpb.LeaseGrantResponseSchema, { ID: 7n, TTL: 60n }),
      );
    if (path.endsWith("Put")) value = utf8Text(fromBinary(rpcpb.PutRequestSchema, request).value);
    if (!path.endsWith("Txn")) return new Uint8Array(0);
    const [put] = decodeTxnRequest(request)?.success ?? [];
    const write = (): Uint8Array => {
      if (put instanceof PutRequest) value = utf8Text(put.value);
      return written();
    };
    // The second request takes long on its way.
    if (++writes !== 2) return write();
    return new Promise((resolve) => {
      apply = () => resolve(write());
    });
  };
  const client = cluster.client();
  const registration = await client.register("k", "old", { ttl: 60 });
  // The other stream renews the lease, in requests of two bytes.
  const streamOfWatch = () => cluster.streams.find(({ messages }) => messages[0]?.length > 2);
  await until(() => streamOfWatch() !== undefined);
  const watch = streamOfWatch()!;
  watch.respond({ created: true, watchId: 0n, header: { revision: 5n } });
  watch.respond({
    watchId: 0n,
    header: { revision: 6n },
    events: [{ type: 1, kv: { key: Buffer.from("k"), modRevision: 6n } }],
  });
  await until(() => writes === 2);
  await registration.update("new");
  apply();
  await until(() => writes === 3);
  expect(value).toBe("new");
  client.close();
});

test("the later of two concurrent updates wins", async () => {
  const cluster = new FakeCluster();
  const granted = create(rpcpb.LeaseGrantResponseSchema, { ID: 7n, TTL: 60n });
  const range = { kvs: [{ key: Buffer.from("k"), createRevision: 5n }] };
  const responses = [
    { response: { case: "responsePut" as const, value: {} } },
    { response: { case: "responseRange" as const, value: range } },
  ];
  const written = create(rpcpb.TxnResponseSchema, { succeeded: true, responses });
  let value = "";
  cluster.handler = async (_port, path, _settings, request) => {
    if (path.endsWith("LeaseGrant")) return toBinary(rpcpb.LeaseGrantResponseSchema, granted);
    if (path.endsWith("Txn")) return toBinary(rpcpb.TxnResponseSchema, written);
    const wanted = utf8Text(fromBinary(rpcpb.PutRequestSchema, request).value);
    // The first takes longer on its way.
    if (wanted === "starting") await turns();
    value = wanted;
    return new Uint8Array(0);
  };
  const client = cluster.client();
  const registration = await client.register("k", "", { ttl: 60 });
  await Promise.all([registration.update("starting"), registration.update("ready")]);
  expect(value).toBe("ready");
  client.close();
});

test("a registration whose watch could not start during an outage still notices that its key is gone", async () => {
  const cluster = new FakeCluster();
  const bytes = {
    LeaseGrant: toBinary(
      rpcpb.LeaseGrantResponseSchema,
      create(rpcpb.LeaseGrantResponseSchema, { ID: 7n, TTL: 60n }),
    ),
    Txn: toBinary(
      rpcpb.TxnResponseSchema,
      create(rpcpb.TxnResponseSchema, {
        succeeded: true,
        responses: [
          { response: { case: "responsePut", value: {} } },
          { response: { case: "responseRange", value: { kvs: [{ createRevision: 5n }] } } },
        ],
      }),
    ),
  };
  cluster.handler = (_port, path) =>
    bytes[path.replace(/.*\//, "") as keyof typeof bytes] ?? new Uint8Array(0);
  const connect = cluster.connect.bind(cluster);
  cluster.connect = async (...args) => {
    const connection = await connect(...args);
    const stream = connection.stream.bind(connection);
    connection.stream = (path, ...rest) => {
      if (!path.endsWith("/Watch")) return stream(path, ...rest);
      connection.stream = stream;
      return Promise.reject(new CallFailure(StatusCode.Unavailable, "reset"));
    };
    return connection;
  };
  const client = cluster.client();
  await client.register("k", "v", { ttl: 60 });
  // The read after the outage does not find the key.
  await until(() => cluster.calls.filter((call) => call.endsWith(" Txn")).length === 2);
  client.close();
});

test("an old lease is revoked only after the key is attached to a new one", async () => {
  const cluster = new FakeCluster();
  let leases = 6n;
  const written = create(rpcpb.TxnResponseSchema, {
    succeeded: true,
    responses: [
      { response: { case: "responsePut", value: {} } },
      { response: { case: "responseRange", value: { kvs: [{ createRevision: 5n }] } } },
    ],
  });
  const steps: string[] = [];
  let losses = 0;
  cluster.handler = (_port, path, _settings, request) => {
    if (path.endsWith("LeaseGrant")) {
      const granted = create(rpcpb.LeaseGrantResponseSchema, { ID: ++leases, TTL: 60n });
      return toBinary(rpcpb.LeaseGrantResponseSchema, granted);
    }
    if (path.endsWith("LeaseRevoke")) {
      steps.push(`revoke ${fromBinary(rpcpb.LeaseRevokeRequestSchema, request).ID}`);
      return new Uint8Array(0);
    }
    if (!path.endsWith("Txn")) return new Uint8Array(0);
    const [put] = decodeTxnRequest(request)?.success ?? [];
    if (!(put instanceof PutRequest)) return new Uint8Array(0);
    steps.push(`put ${put.lease}`);
    // The response to the second one is lost, also for all repetitions.
    return leases === 8n && ++losses < 4
      ? new CallFailure(StatusCode.Unavailable, "connection reset")
      : toBinary(rpcpb.TxnResponseSchema, written);
  };
  const client = cluster.client([1], { maxUnaryRetries: 1 });
  const registration = await client.register("k", "v", { ttl: 60 });
  const streamOfWatch = () => cluster.streams.find(({ messages }) => messages[0]?.length > 2);
  await until(() => streamOfWatch() !== undefined);
  streamOfWatch()!.respond({ created: true, watchId: 0n, header: { revision: 5n } });
  const kv = { key: Buffer.from("k"), modRevision: 6n };
  streamOfWatch()!.respond({ watchId: 0n, header: { revision: 6n }, events: [{ type: 1, kv }] });
  await until(() => steps.includes("revoke 7"));
  await registration.close();
  client.close();
  const last = Number(leases);
  expect(steps.indexOf("revoke 7")).toBeGreaterThan(steps.indexOf(`put ${last}`));
  expect(steps.filter((step) => step.startsWith("revoke")).sort()).toEqual(
    Array.from({ length: last - 6 }, (_, i) => `revoke ${7 + i}`),
  );
});
