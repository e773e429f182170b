// Tests watches on a cluster that went back to older data, after a restore or a start with an empty database.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { ErrFutureRev, rpcpb, StatusCode } from "#proto";
import { until } from "#testing";
import { FakeCluster, type FakeStream } from "./testkit.js";
import { CallFailure } from "./transport.js";
import type { Watcher } from "./watcher.js";

/**
 * A watch whose stream breaks at revision 50, and resumes on a member that is at revision 20.
 * @param latest the cluster's revision
 */
async function resumed(latest: bigint): Promise<{ watcher: Watcher; stream: FakeStream }> {
  const cluster = new FakeCluster();
  cluster.handler = (_endpoint, _path, _settings, request) => {
    expect(fromBinary(rpcpb.RangeRequestSchema, request)).toMatchObject({ serializable: false });
    const response = create(rpcpb.RangeResponseSchema, { header: { revision: latest } });
    return toBinary(rpcpb.RangeResponseSchema, response);
  };
  const watcher = cluster.client().watch.create("k");
  await until(() => cluster.streams[0]?.creations.length === 1);
  cluster.streams[0].respond({ created: true, watchId: 0n, header: { revision: 50n } });
  cluster.streams[0].observer.onEnd(new CallFailure(StatusCode.Unavailable, "gone"));
  await until(() => cluster.streams[1]?.creations.length === 1);
  const stream = cluster.streams[1];
  stream.respond({ created: true, watchId: 0n, header: { revision: 20n } });
  await until(() => cluster.calls.includes("1 Range"));
  return { watcher, stream };
}

test("a watch fails on a server with older data, and says where a new one can start", async () => {
  const { watcher } = await resumed(21n);
  await expect(watcher[Symbol.asyncIterator]().next()).rejects.toMatchObject({
    row: ErrFutureRev,
    compactRevision: 22,
  });
});

test("a watch on a member that merely lags continues", async () => {
  const { watcher, stream } = await resumed(50n);
  stream.respond({ watchId: 0n, header: { revision: 51n }, events: [{ kv: { modRevision: 51n } }] });
  const { value } = await watcher[Symbol.asyncIterator]().next();
  expect(value?.header.revision).toBe(51);
});
