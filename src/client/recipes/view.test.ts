import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { rpcpb } from "#proto";
import { until } from "#testing";
import { FakeCluster } from "../testkit.js";

test("a view shows the data that a restore with bumped revisions has brought back", async () => {
  const cluster = new FakeCluster();
  let latest = 50n;
  let kv = { key: Buffer.from("k"), value: Buffer.from("lost"), modRevision: 50n };
  cluster.handler = () => {
    const range = create(rpcpb.RangeResponseSchema, { header: { revision: latest }, kvs: [kv] });
    return toBinary(rpcpb.RangeResponseSchema, range);
  };
  const client = cluster.client();
  const opening = client.view("k");
  await until(() => cluster.streams[0]?.creations.length === 1);
  cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision: latest } });
  const view = await opening;
  expect(view.get("k")).toBe("lost");

  // The key has the revision that it had in the backup; the history up to the new one counts as compacted.
  latest = 1_000_000_020n;
  kv = { key: Buffer.from("k"), value: Buffer.from("kept"), modRevision: 20n };
  const header = { revision: latest };
  cluster.streams[0].respond({ watchId: 0n, canceled: true, compactRevision: latest, header });
  await until(() => cluster.streams[1]?.creations.length === 1);
  expect(view.get("k")).toBe("kept");
  client.close();
});
