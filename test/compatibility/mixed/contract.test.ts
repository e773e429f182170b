// Runs the contract against every member of a cluster of three, because a follower must respond like the
// leader. MIXED_KINDS selects the members, as in `MIXED_KINDS=reference,process,process npm run suite mixed`.
// MIXED_DEAD=1 kills the first member beforehand, and tests the others.

import { afterAll, beforeAll } from "vitest";
import { until } from "#testing";
import { KV } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { referenceRelease, type TargetName, TestClient, TestCluster } from "../../support/index.js";
import { runContract, running } from "../contract/subject.js";

/** Beside a member of etcd 3.5 the version of the cluster is 3.5, and with it some responses. */
const USUAL = referenceRelease() === "3.7" ? "reference,process,process" : "process,process,process";
const KINDS = (process.env.MIXED_KINDS ?? USUAL).split(",") as TargetName[];
/** Place of the member that is dead, from 1 on; 0 for none. */
const DEAD = Number(process.env.MIXED_DEAD ?? 0);

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start(KINDS);
  if (DEAD === 0) return;
  await untilVersioned(cluster.endpoints[0]);
  await cluster.members[DEAD - 1].kill();
  for (const { endpoint, pid } of cluster.members) if (pid !== 0) await untilLed(endpoint);
});
afterAll(() => cluster?.destroy());

for (const [i, kind] of KINDS.entries()) {
  if (i === DEAD - 1) continue;
  const side = kind === "process" ? "ours" : referenceRelease();
  runContract(running(`${kind} as member ${i + 1}`, side, () => cluster.endpoints[i]));
}

/**
 * Until all members have told the leader their version, that of the cluster is 3.0, and snapshots name none.
 */
function untilVersioned(endpoint: string): Promise<void> {
  return until(async () => {
    const answer = await fetch(`http://${endpoint}/version`);
    const { etcdcluster } = (await answer.json()) as { etcdcluster: string };
    return etcdcluster !== "not_decided" && etcdcluster !== "3.0.0";
  });
}

/** The dead member may have led. The contract expects that the term stays what it is. */
async function untilLed(endpoint: string): Promise<void> {
  const client = new TestClient(endpoint);
  while (!("response" in (await client.unary(KV.method.put, { key: Buffer.from("k") }))));
  client.close();
}
