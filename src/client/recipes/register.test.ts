import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { utf8Text } from "#base";
import { decodeTxnRequest, PutRequest, rpcpb, StatusCode } from "#proto";
import { turns, until } from "#testing";
import { FakeCluster } from "../testkit.js";
import { CallFailure } from "../transport.js";

test.each([2, 200])(
  "the last of %d concurrent updates wins, although the first arrives last",
  async (count) => {
    const cluster = new FakeCluster();
    const granted = create(rpcpb.LeaseGrantResponseSchema, { ID: 7n, TTL: 60n });
    const responses = [
      create(rpcpb.ResponseOpSchema, { response: { case: "responsePut", value: {} } }),
      create(rpcpb.ResponseOpSchema, {
        response: { case: "responseRange", value: { kvs: [{ createRevision: 5n }] } },
      }),
    ];
    let [value, revision] = ["", 0n];
    cluster.handler = async (_port, path, _settings, request) => {
      if (path.endsWith("LeaseGrant")) return toBinary(rpcpb.LeaseGrantResponseSchema, granted);
      if (!path.endsWith("Txn")) return new Uint8Array(0);
      const { compare, success } = fromBinary(rpcpb.TxnRequestSchema, request);
      const wanted = utf8Text((success[0].request.value as rpcpb.PutRequest).value);
      if (wanted === "1") await turns();
      const succeeded = revision < (compare[0].targetUnion.value as bigint);
      if (succeeded) [value, revision] = [wanted, revision + 1n];
      const response = create(rpcpb.TxnResponseSchema, { succeeded, responses, header: { revision } });
      return toBinary(rpcpb.TxnResponseSchema, response);
    };
    const client = cluster.client();
    const registration = await client.register("k", "", { ttl: 60 });
    await Promise.all(Array.from({ length: count }, (_, i) => registration.update(String(i + 1))));
    expect(value).toBe(String(count));
    expect(cluster.calls.length).toBeLessThan(4 * count + 5);
    client.close();
  },
);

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
