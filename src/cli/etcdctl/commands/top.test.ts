import { expect, test } from "vitest";
import { type ClusterFacts, type MemberFacts, metricsIn } from "#diagnosis";
import { loadsOf } from "./top.js";

const LEADER = { id: "1", name: "m1", endpoint: "e", failure: "", isLearner: false };

function facts(nowMs: number, puts: number, syncs: number, syncSeconds: number): ClusterFacts {
  const metrics = metricsIn(`etcd_server_is_leader 1
etcd_server_proposals_committed_total 90
etcd_server_proposals_applied_total 88
etcd_mvcc_put_total ${puts}
etcd_disk_wal_fsync_duration_seconds_count ${syncs}
etcd_disk_wal_fsync_duration_seconds_sum ${syncSeconds}
`);
  const one = { ...LEADER, metrics } as unknown as MemberFacts;
  return { nowMs, members: [one, { ...one, id: "2", name: "m2", failure: "refused", metrics: {} }] };
}

test("rates are computed between two samples", () => {
  const [leader, down] = loadsOf(facts(0, 100, 10, 1), facts(2000, 300, 30, 1.1));
  expect(leader).toMatchObject({ role: "leader", behind: 2, writes: 100, reads: undefined });
  expect(leader.syncMs).toBeCloseTo(5);
  expect(down).toMatchObject({ name: "m2", role: "down", writes: undefined });
});

test("a member that has restarted has no rates yet", () => {
  expect(loadsOf(facts(0, 100, 10, 1), facts(2000, 5, 1, 0.1))[0]).toMatchObject({
    writes: undefined,
    syncMs: undefined,
  });
});
