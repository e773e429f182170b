// Builds the reports for the tables of cases. Members are called m1, m2 and so on. Member mN has the ID N, and
// an empty data directory of it has reserved the ID 100 + N.

import type { History, Member } from "#cluster";
import { type HistoryRecord, UPGRADED } from "../history/record.js";
import type { EmptyReport, Founder, Listed, OutdatedReport, RunningReport } from "./report.js";

const CLUSTER_ID = 0xc1n;

function claimOf(id: string, cause: History["cause"], ancestors: string[] = []): HistoryRecord {
  const history = { id: id.padStart(16, "0"), ancestors, cause, createdMs: 0 };
  const directories = [{ memberId: 3n, directory: id }];
  return { clusterId: CLUSTER_ID, memberId: 1n, directory: id, base: "", history, directories };
}

/** The history that reports have by default, that of another bootstrap, and one that was forced from the first. */
export const FIRST = claimOf("a1", "bootstrap");
export const OTHER = claimOf("b1", "bootstrap");
export const FORCED = claimOf("a2", "force-new-cluster", [FIRST.history!.id]);
/** The data of m3 from an older release. It has no history ID, and is not the directory that took part in `FIRST`. */
export const OLDER: HistoryRecord = {
  ...FIRST,
  memberId: 3n,
  directory: UPGRADED,
  history: null,
  directories: [],
};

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
  return { ...sender(n, THREE), state: "outdated", clusterId: CLUSTER_ID, claim: FIRST, id: BigInt(n) };
}

export function running(n: number, changes: Partial<RunningReport> = {}, list = THREE): RunningReport {
  return {
    ...sender(n, list),
    state: "running",
    clusterId: CLUSTER_ID,
    claim: FIRST,
    id: BigInt(n),
    hasLeader: true,
    members: THREE.map((each) => member(each)),
    removed: [],
    hasMoved: false,
    ...changes,
  };
}

/** The report of mN after a restore as a cluster of one, with a cluster ID of its own. */
export function restoredAlone(n: number): RunningReport {
  const clusterId = BigInt(0xd0 + n);
  const claim = { ...claimOf(`d${n}`, "restore", [FIRST.history!.id]), clusterId };
  return running(n, { clusterId, claim, members: [member(n)] });
}
