// Creates the background tasks of a server, such as lease expiry, compaction and defragmentation, and
// connects them to each other. The list passed to `together` is the order in which they receive events.

import { type Environment, requestTimeoutMs } from "#config";
import type { Replica } from "#replica";
import type { State } from "#state";
import type { Audited } from "../audit/audit-log.js";
import type { Booted } from "../boot/boot.js";
import { DiskCheck } from "../disk-check.js";
import { MemberHistory } from "../history/member-history.js";
import { Leader } from "../leader.js";
import { LeaderLag } from "../leader-lag.js";
import { MaintenanceStatistics } from "../metrics/maintenance-statistics.js";
import type { AskPeerStatus, OtherMembers } from "../peers.js";
import { type HashKvOf, hasherOf } from "../store-hashes.js";
import { StuckWrites } from "../stuck-writes.js";
import { Timeline } from "../timeline.js";
import { autoCompact } from "./auto-compact.js";
import { type BackgroundTask, together } from "./background-task.js";
import { CheckPeerUrls } from "./check-peer-urls.js";
import { ClusterVersion } from "./cluster-version.js";
import { Compact } from "./compact.js";
import { CorruptionCheck } from "./corruption-check.js";
import { Defragment } from "./defragment.js";
import { followMembers } from "./follow-members.js";
import { FullDisk } from "./full-disk.js";
import { NoSpace } from "./no-space.js";
import { PlaceLeader } from "./place-leader.js";
import { Readiness } from "./readiness.js";
import { RemainingTtls } from "./remaining-ttls.js";
import { Removal } from "./removal.js";
import { reportStalls } from "./report-stalls.js";
import { RevokeLeases } from "./revoke-leases.js";
import { SaveLeafCache } from "./save-leaf-cache.js";
import { StandbyLag } from "./standby-lag.js";
import { TransferLeadership } from "./transfer-leadership.js";
import { VotingRight } from "./voting-right.js";

/** The tasks that the services use directly, and what they share with them. */
export interface BackgroundTasks {
  /** Passes each event to every task. */
  readonly all: Required<BackgroundTask>;
  /** What the backup module reports to the other members, in `PeerStatus`. */
  readonly archive: { lastSegment?: string };
  readonly askPeerStatus: AskPeerStatus;
  readonly checkPeerUrls: CheckPeerUrls;
  readonly compact: Compact;
  readonly defragment: Defragment;
  readonly diskCheck: DiskCheck;
  readonly fullDisk: FullDisk;
  readonly hashKv: HashKvOf;
  readonly history: MemberHistory;
  readonly leader: Leader;
  readonly leaderLag: LeaderLag;
  readonly noSpace: NoSpace;
  readonly placeLeader: PlaceLeader;
  readonly readiness: Readiness;
  readonly remainingTtls: RemainingTtls;
  readonly removal: Removal;
  readonly revokeLeases: RevokeLeases;
  readonly standbyLag: StandbyLag;
  readonly statistics: MaintenanceStatistics;
  readonly stuckWrites: StuckWrites;
  readonly timeline: Timeline;
  readonly transferLeadership: TransferLeadership;
  readonly votingRight: VotingRight;
}

export function createBackgroundTasks(
  booted: Booted,
  state: State,
  replica: Replica,
  { ask, links }: OtherMembers,
  environment: Environment & Audited,
): BackgroundTasks {
  const { alarms, auth, leases, members, store } = state;
  const { backend, leafCache, wal } = booted.origin;
  const statistics = new MaintenanceStatistics();
  const hashKv = hasherOf(store, environment.clock);
  const compact = new Compact(store, environment);
  const corruptionCheck = new CorruptionCheck(state, replica, ask, hashKv, environment);
  const leader = new Leader(replica, members, ask, environment.clock, requestTimeoutMs(environment.config));
  const transferLeadership = new TransferLeadership(replica, environment);
  const askPeerStatus: AskPeerStatus = (id, probesDisk) =>
    ask.peerStatus(members.member(id)?.peerUrls ?? [], booted.origin.clusterId, replica.localId, probesDisk);
  const placeLeader = new PlaceLeader(
    members,
    (id) => state.isCorrupt(id),
    replica,
    transferLeadership,
    askPeerStatus,
    environment,
  );
  const fullDisk = new FullDisk(replica, wal, placeLeader, askPeerStatus, environment);
  const noSpace = new NoSpace(state, replica, wal, fullDisk, environment.logger, environment.auditLog);
  const saveLeafCache = new SaveLeafCache(leafCache, backend);
  const defragment = new Defragment(store, backend, noSpace, compact, saveLeafCache, statistics, environment);
  const leaderLag = new LeaderLag(replica, auth, environment);
  const revoked = { has: (id: bigint): boolean => leaderLag.revokes(id) };
  const revokeLeases = new RevokeLeases(leases, alarms, auth, replica, revoked, environment);
  const remainingTtls = new RemainingTtls(state, replica, revokeLeases, transferLeadership, ask, environment);
  const history = new MemberHistory(booted, state, replica, ask, environment);
  const votingRight = new VotingRight(booted, members, replica, history, ask, environment);
  const removal = new Removal(members, replica.localId, booted.removalMark, environment);
  const readiness = new Readiness(members, replica, ask, votingRight, corruptionCheck, environment);
  const applied = () =>
    replica.statistics.isInstalling
      ? undefined
      : { index: replica.appliedIndex, revision: store.currentRevision };
  const mayBeBehind = (wasPaused: boolean): boolean =>
    replica.health.mayBeBehind || (wasPaused && !replica.isOnlyVoter);
  const timeline = new Timeline(
    applied,
    environment.clock,
    mayBeBehind,
    environment.config.heartbeatIntervalMs,
    () => links.clockOffsets(),
  );
  if (booted.origin.contents !== undefined) timeline.onRestart();
  const standbyLag = new StandbyLag(members, replica);
  const checkPeerUrls = new CheckPeerUrls(members, replica, links, environment);
  const all = together([
    timeline,
    votingRight,
    followMembers(members, links),
    history,
    new ClusterVersion(members, replica, ask, environment),
    remainingTtls,
    revokeLeases,
    removal,
    compact,
    autoCompact(store, alarms, replica, environment),
    defragment,
    saveLeafCache,
    fullDisk,
    noSpace,
    transferLeadership,
    placeLeader,
    reportStalls(replica, environment.logger),
    standbyLag,
    checkPeerUrls,
    corruptionCheck,
    readiness,
    leader,
  ]);
  return {
    all,
    archive: {},
    askPeerStatus,
    checkPeerUrls,
    compact,
    defragment,
    diskCheck: new DiskCheck(replica, fullDisk, environment),
    fullDisk,
    hashKv,
    history,
    leader,
    leaderLag,
    noSpace,
    placeLeader,
    readiness,
    remainingTtls,
    removal,
    revokeLeases,
    standbyLag,
    statistics,
    stuckWrites: new StuckWrites(replica, askPeerStatus, environment.clock),
    timeline,
    transferLeadership,
    votingRight,
  };
}
