// Tests paginated reads while the cluster is being compacted.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { ErrCompacted, rpcpb } from "#proto";
import { FakeCluster } from "../testkit.js";
import { CallFailure } from "../transport.js";

test("a paginated list restarts when its revision is compacted", async () => {
  const cluster = new FakeCluster();
  let revision = 7n;
  cluster.handler = (_port, _path, _settings, request) => {
    const asked = fromBinary(rpcpb.RangeRequestSchema, request);
    if (asked.revision === 7n) {
      revision = 9n;
      return new CallFailure(ErrCompacted.code, ErrCompacted.message);
    }
    const [key, more] = asked.revision === 0n ? [`a${revision}`, true] : ["b", false];
    const response = { header: { revision }, kvs: [{ key: Buffer.from(key) }], more };
    return toBinary(rpcpb.RangeResponseSchema, create(rpcpb.RangeResponseSchema, response));
  };
  const client = cluster.client();
  expect([...(await client.namespace("").list()).keys()]).toEqual(["a9", "b"]);
  client.close();
});
