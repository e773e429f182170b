// Builds the reports for the tables of cases. Members are called m1, m2 and so on. Member mN has the ID N, and
// an empty data directory of it has reserved the ID 100 + N.

import type { Member } from "#cluster";
import type { EmptyReport, Founder, Listed, OutdatedReport, RunningReport } from "./report.js";

const CLUSTER_ID = 0xc1n;

export const THREE = [1, 2, 3];
export const FIVE = [1, 2, 3, 4, 5];

export function listed(n: number): Listed {
  return { name: `m${n}`, peerUrls: [`http://m${n}:2380`] };
}

export function member(n: number, changes: Partial<Member> = {}): Member {
  return { ...listed(n), id: BigInt(n), clientUrls: [`http://m${n}:2379`], isLearner: false, ...changes };
}

/** The learner that was added for the empty data directory of mN, and has not started yet. */
export function added(n: number): Member {
  return member(n, { id: BigInt(100 + n), name: "", clientUrls: [], isLearner: true });
}

export const FOUNDERS: readonly Founder[] = THREE.map((n) => {
  return { ...listed(n), id: BigInt(n), reservedId: BigInt(100 + n) };
});

function sender(n: number, list: readonly number[]): Pick<EmptyReport, "name" | "list" | "founders"> {
  return { name: `m${n}`, list: list.map(listed), founders: [] };
}

export function empty(n: number, changes: Partial<EmptyReport> = {}, list = THREE): EmptyReport {
  return {
    ...sender(n, list),
    state: "empty",
    reservedId: BigInt(100 + n),
    newClusterId: CLUSTER_ID,
    backups: "none",
    hasSeenCluster: false,
    isJoinOnly: false,
    ...changes,
  };
}

export function outdated(n: number): OutdatedReport {
  return { ...sender(n, THREE), state: "outdated", clusterId: CLUSTER_ID, id: BigInt(n) };
}

export function running(n: number, changes: Partial<RunningReport> = {}, list = THREE): RunningReport {
  return {
    ...sender(n, list),
    state: "running",
    clusterId: CLUSTER_ID,
    id: BigInt(n),
    hasLeader: true,
    members: THREE.map((each) => member(each)),
    removed: [],
    ...changes,
  };
}
