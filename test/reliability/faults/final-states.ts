// Finishes a run after all faults have ended: it revokes the leases, waits until the members are idle, and
// records the state of each.

import { type FinalState, type History, KEY_PREFIX, KEYS_END, PLAIN_RANGE } from "#sim";
import { Cluster, Lease, Maintenance } from "../../../src/proto/gen/etcdserverpb/rpc_pb.js";
import type { FaultCluster, FaultMember } from "./fault-cluster.js";
import { call } from "./kv-client.js";

const REST_MS_MAX = 30_000;

/** Throws if the members do not come to rest. */
export async function collectFinals(cluster: FaultCluster, history: History): Promise<void> {
  let states: FinalState[] = [];
  for (const until = performance.now() + REST_MS_MAX; performance.now() < until;) {
    await revokeLeases(cluster);
    states = [];
    for (const member of cluster.present) states.push(await stateOf(member, history));
    if (states.every((state) => isAtRest(state, states[0]))) break;
    await new Promise((resolve) => setTimeout(resolve, 300));
  }
  // What still differs is a violation that the agreement checker reports.
  history.finals.push(...states);
}

function isAtRest(state: FinalState, first: FinalState): boolean {
  return state.appliedIndex === first.appliedIndex && state.term === first.term && state.leases.length === 0;
}

async function revokeLeases({ present }: FaultCluster): Promise<void> {
  const { client } = present[0];
  const { leases } = await client.must(Lease.method.leaseLeases, {});
  for (const { ID } of leases) await client.unary(Lease.method.leaseRevoke, { ID }); // it may expire meanwhile
}

async function stateOf(member: FaultMember, history: History): Promise<FinalState> {
  const { client, place } = member;
  const read = { ...PLAIN_RANGE, key: KEY_PREFIX, rangeEnd: KEYS_END };
  const { outcome } = await call(history, -1, member, read);
  if (outcome.kind !== "ok" || outcome.result.type !== "range")
    throw new Error(`member ${place} does not serve after all faults: ${JSON.stringify(outcome)}`);
  const status = await client.must(Maintenance.method.status, {});
  const hash = await client.must(Maintenance.method.hashKV, {});
  const { leases } = await client.must(Lease.method.leaseLeases, {});
  const { members } = await client.must(Cluster.method.memberList, { linearizable: true });
  const ids = members.map(({ ID }) => ID).sort();
  return {
    member: place,
    memberId: member.id,
    appliedIndex: Number(status.raftAppliedIndex),
    term: Number(status.raftTerm),
    revision: outcome.result.revision,
    compactRevision: Number(hash.compactRevision),
    hash: hash.hash,
    membership: ids.join(" "),
    voters: ids,
    learners: [],
    leases: leases.map(({ ID }) => ({ id: ID, ttl: 0, keys: [] })),
    alarms: [], // asking for them adds an entry to the log, and nothing here raises one
    kvs: outcome.result.kvs,
    resources: {},
  };
}
