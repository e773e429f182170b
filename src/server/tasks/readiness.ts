// Brings a server that has just started to the point where it may serve clients. It is ready once it has a
// leader, has applied the committed log, has passed the initial corruption check, and has published its name
// and client URLs to the cluster.

import { sleep } from "#base";
import type { Membership } from "#cluster";
import type { Environment } from "#config";
import { ErrStopped, Operation, type RpcError } from "#proto";
import type { Replica } from "#replica";
import { publishInV2, V2_OPERATION } from "#state";
import { confirmed, proposeBytes, proposeOwn } from "../own-requests.js";
import type { Questions } from "../peers.js";
import type { BackgroundTask } from "./background-task.js";
import { askVersions } from "./cluster-version.js";
import type { CorruptionCheck } from "./corruption-check.js";
import type { VotingRight } from "./voting-right.js";

const RETRY_MS = 500;
/** A starting member warns whenever it has had a leader for this long without applying an entry. */
const STUCK_MS = 10_000;

export class Readiness implements BackgroundTask {
  /** Rejects `wait`, unless the server is already ready. */
  stop = (): void => {};
  private onLeader = (): void => {};
  /**
   * This member has published itself by a v2 request, which a member of etcd 3.7 that joins later would skip.
   */
  private needsV3Publish = false;
  /** The last progress while the start waits for the cluster, and otherwise undefined. */
  private progress: { readonly index: number; readonly atMs: number } | undefined;

  constructor(
    private readonly members: Membership,
    private readonly replica: Replica,
    private readonly ask: Pick<Questions, "version">,
    private readonly votingRight: Pick<VotingRight, "onConfirmed">,
    private readonly corruptionCheck: Pick<CorruptionCheck, "checkAtStart">,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger">,
  ) {}

  /**
   * Resolves once the server is ready, however long the first election takes, and rejects if it stops first.
   * Call it only once.
   */
  wait(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.stop = () => reject(new Error(ErrStopped.message));
      this.becomeReady().then(resolve, reject);
    });
  }

  onLeadership(): void {
    if (this.replica.hasLeader) this.onLeader();
  }

  onTick(): void {
    this.warnIfStuck();
    if (!this.needsV3Publish || this.members.mayBeBefore35) return;
    this.needsV3Publish = false;
    this.publish().then((error) => {
      if (error !== undefined) this.needsV3Publish = true;
    });
  }

  private async becomeReady(): Promise<void> {
    const { replica } = this;
    // A read before there is a leader would fail, and be counted as a failure in the metrics.
    if (!replica.hasLeader) await new Promise<void>((resolve) => (this.onLeader = resolve));
    await this.untilDone(() => confirmed(replica));
    // A member that has published must find a leader's entries in its WAL after a crash, or it counts as one
    // that has lost its disk (voting/DESIGN.md).
    await replica.whenDurable(replica.appliedIndex);
    await this.corruptionCheck.checkAtStart();
    // With other voters, the entry is always proposed. Once it is applied here, this log is known to match
    // the leader's, so the cluster has confirmed this member's data.
    if (!replica.isOnlyVoter || !this.isKnown()) {
      if (!this.members.isVersionDecided) await this.lookForOldMembers();
      await this.untilDone(() => this.publish());
      this.environment.logger.info("published local member to cluster through raft", {
        "local-member-id": replica.localId,
        "cluster-id": replica.origin.clusterId,
      });
    }
    this.votingRight.onConfirmed();
  }

  /**
   * Asks the members whether any of them runs etcd 3.4. One that does not respond must not delay the start
   * for long.
   */
  private async lookForOldMembers(): Promise<void> {
    const { ask, environment, members, replica } = this;
    members.noteServerVersions(
      await askVersions(members, replica.localId, ask, environment.config.electionTimeoutMs),
    );
  }

  /** Retries an attempt that may fail while the cluster has no leader. */
  private async untilDone(attempt: () => Promise<RpcError | undefined>): Promise<void> {
    this.noteProgress();
    while ((await attempt()) !== undefined) {
      if (this.replica.isStopped) throw new Error(ErrStopped.message);
      await sleep(this.environment.clock, RETRY_MS);
    }
    this.progress = undefined;
  }

  private noteProgress(): void {
    this.progress = { index: this.replica.appliedIndex, atMs: this.environment.clock.now() };
  }

  /** Heartbeats arrive on connections that this member opens, but for a snapshot the leader must dial it. */
  private warnIfStuck(): void {
    const { progress, replica } = this;
    if (progress === undefined) return;
    const { clock, config, logger } = this.environment;
    if (!replica.hasLeader || replica.appliedIndex !== progress.index) return this.noteProgress();
    if (clock.now() - progress.atMs < STUCK_MS) return;
    this.noteProgress();
    logger.warn("this member has a leader, but is still waiting for its data", {
      "applied-index": progress.index,
      "initial-advertise-peer-urls": config.initialAdvertisePeerUrls,
      "listen-peer-urls": config.listenPeerUrls,
      remedy:
        "unless it is receiving a snapshot, check that the leader can connect to its advertised peer URL; the leader logs the cause as 'failed to send database snapshot'",
    });
  }

  private isKnown(): boolean {
    const { name, advertiseClientUrls } = this.environment.config;
    const known = this.members.member(this.replica.localId);
    return known?.name === name && String(known.clientUrls) === String(advertiseClientUrls);
  }

  private publish(): Promise<RpcError | undefined> {
    const { replica, members } = this;
    const { name, advertiseClientUrls } = this.environment.config;
    const memberAttributes = { name, clientUrls: [...advertiseClientUrls] };
    const fields = { memberID: replica.localId, memberAttributes };
    this.needsV3Publish = members.mayBeBefore35;
    return new Promise((resolve) => {
      if (members.mayBeBefore35)
        proposeBytes(replica, V2_OPERATION, publishInV2(replica.localId, name, advertiseClientUrls), resolve);
      else proposeOwn(replica, Operation.ClusterMemberAttrSet, fields, resolve);
    });
  }
}
