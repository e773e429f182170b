// Connects the peer protocol's incoming side to this server. Raft messages and database snapshots go to the
// replica. Other requests, such as forwarded lease renewals and queries for versions or hashes, go to the
// services and background tasks.

import { panic } from "#base";
import { hexId, membersJson } from "#cluster";
import type { Environment } from "#config";
import type { PeerHost, PeerStatus } from "#peer";
import { BUILD, ETCD_VERSION, type MemberId } from "#proto";
import type { Replica } from "#replica";
import { publisherIn, type State } from "#state";
import type { Services } from "./api/services.js";
import type { Audited } from "./audit/audit-log.js";
import type { Reconciler } from "./auto-join/reconciler.js";
import { confirmed } from "./own-requests.js";
import type { BackgroundTasks } from "./tasks/create-tasks.js";
import { RemovedError } from "./tasks/removal.js";
import { findV2Keys, v2KeysProblem } from "./v2-keys.js";
import { peerStatusOf } from "./voting/peer-status.js";

export function createPeerHost(
  state: State,
  replica: Replica,
  tasks: Pick<
    BackgroundTasks,
    "archive" | "diskCheck" | "fullDisk" | "hashKv" | "history" | "remainingTtls" | "removal" | "votingRight"
  >,
  { cluster, lease }: Pick<Services, "cluster" | "lease">,
  { auditLog, clock, config, failure }: Pick<Environment, "clock" | "config" | "failure"> & Audited,
  reconciler?: Pick<Reconciler, "report">,
): PeerHost {
  const { members } = state;
  const ownPeerStatus = (id: MemberId, claim = ""): PeerStatus => {
    const member = members.member(id);
    const isPublished = (member?.clientUrls.length ?? 0) > 0 || isPublishing(id, replica);
    const others = members.list().filter((other) => other.id !== replica.localId);
    const disconnected = others.filter((other) => replica.links.activeSince(other.id) === undefined);
    return {
      ...peerStatusOf(id, replica.node, member !== undefined, isPublished),
      ...tasks.history.peerStatusFor(claim),
      ...tasks.archive,
      leaderPriority: config.leaderPriority,
      isDiskFull: tasks.fullDisk.problem !== undefined,
      isStuck: replica.health.isStuck,
      disconnectedFrom: disconnected.map((other) => hexId(other.id)),
    };
  };
  return {
    receive: (message) => replica.writeGate.receive(message),
    defersAppends: () => replica.driver.backlog.isWorthWaitingFor && replica.health.mayBeBehind,
    onSender: (address) => tasks.votingRight.onSender(address),
    receiveSnapshot: async (message, chunks) => {
      const v2Keys = state.discardsV2Keys ? [] : findV2Keys(message.snapshot?.data, [], clock.wallTime());
      if (v2Keys.length > 0) panic(v2KeysProblem("the leader's snapshot", v2Keys));
      await replica.receiveSnapshot(message, chunks);
    },
    onGone: (id) => replica.onGone(id),
    onUnreachable: (id) => replica.onUnreachable(id),
    onDistance: (id, distanceMs) => replica.driver.node.reportDistance(id, distanceMs),
    onSnapshotSent: (to, delivered) => replica.onSnapshotSent(to, delivered),
    onRemoved: (isCertain) => (isCertain ? tasks.removal.onReported() : failure.report(new RemovedError())),
    onPanic: (panic) => failure.report(panic),

    members: () => tasks.votingRight.known,
    isRemoved: (id) => members.isRemoved(id),
    membersJson: () => membersJson(members.list()),
    versions: () => ({
      etcdserver: ETCD_VERSION,
      etcdcluster: members.version || "not_decided",
      storage: members.storageVersion || "unknown",
      build: BUILD,
    }),

    autoJoinReport: () => reconciler?.report(),
    rejectsHistory: (claim, streamTo) => tasks.history.rejects(claim, streamTo),
    peerStatusOf: ownPeerStatus,
    probedPeerStatusOf: async (id, claim) => {
      const fault = await tasks.diskCheck.fault();
      return {
        ...ownPeerStatus(id, claim),
        isDiskHung: fault === "hung",
        isDiskFull: fault === "full",
        hasLostFiles: fault === "lost files",
        isDatabaseStalled: replica.health.isDatabaseStalled,
      };
    },
    promote: async (id, _token, remote = "") => {
      const outcome = await cluster.reconfigure.promote(id);
      auditLog?.record("MemberPromote", "peer", outcome.ok ? undefined : outcome.error, (line) => {
        line.name("address", remote);
        line.id("target_member", id);
      });
      return outcome;
    },
    renewLease: (id) => lease.renewals.renew(id),
    renewLeases: (ids) => lease.renewals.renewBatch(ids),
    inheritTtls: (handed) => tasks.remainingTtls.inherit(handed),
    leaseTimeToLive: (id, withKeys) => lease.timeToLiveHere(id, withKeys),
    hashKv: async (wanted) => {
      // After a compaction at revision 0, a Go leader takes that hash for the current one, and compares it with ours.
      const cached = state.store.compactionHashes().find(({ revision }) => revision === wanted);
      const outcome =
        cached === undefined ? await tasks.hashKv(wanted) : ({ ok: true, value: cached } as const);
      if (!outcome.ok) return outcome;
      const { hash, compactRevision, revision: hashRevision } = outcome.value;
      const { currentRevision: revision } = state.store;
      return { ok: true, value: { revision, hash, compactRevision, hashRevision } };
    },
    isDowngradeEnabled: async () => {
      const error = await confirmed(replica);
      return error === undefined ? { ok: true, value: members.downgrade.enabled } : { ok: false, error };
    },
  };
}

/**
 * Whether an entry that is not applied yet publishes the member's attributes. That member may have stopped
 * before this one learned that the entry is committed.
 */
function isPublishing(id: MemberId, { appliedIndex, driver: { storage } }: Replica): boolean {
  const unapplied = storage.entries(appliedIndex + 1, storage.lastIndex() + 1, Number.POSITIVE_INFINITY);
  return unapplied?.some((entry) => publisherIn(entry) === id) ?? false;
}
