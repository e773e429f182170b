// Tests that a leader whose data is suspect does not copy it over that of a follower.

import { expect, onTestFinished, test, vi } from "vitest";
import { rpcpb } from "#proto";
import { Replica } from "#replica";
import { until } from "#testing";
import { Etcd } from "./etcd.js";

test("a leader that the CORRUPT alarm names sends no snapshot until the alarm is disarmed", async () => {
  const settings = { snapshotCount: 10, snapshotCatchupEntries: 2 };
  await using cluster = await Etcd.cluster(3, { memory: true, settings });
  const leader = await cluster.leader();
  const follower = (leader + 1) % 3;
  const client = cluster.client({ endpoints: [cluster.endpoints[leader]] });
  const alarm = { memberID: (await client.maintenance.status()).leader, alarm: rpcpb.AlarmType.CORRUPT };
  const { ACTIVATE, DEACTIVATE } = rpcpb.AlarmRequest_AlarmAction;
  await cluster.kill(follower);
  for (let i = 0; i < 200; i++) await client.kv.put("key", "value");
  await client.call(rpcpb.Maintenance.method.alarm, { ...alarm, action: ACTIVATE });

  const attempts = vi.spyOn(Replica.prototype, "sendSnapshot");
  onTestFinished(() => attempts.mockRestore());
  const restarted = cluster.restart(follower).then(() => "ready");
  const retried = until(() => attempts.mock.calls.length >= 3, "Raft retries the snapshot");
  expect(await Promise.race([restarted, retried.then(() => "behind")])).toBe("behind");
  await client.call(rpcpb.Maintenance.method.alarm, { ...alarm, action: DEACTIVATE });
  expect(await restarted).toBe("ready");
});
