// Maintains the cluster version, which is the lowest version among the members. The leader polls the others
// once it has committed an entry in its term, and then every 4 seconds. The same polls carry out a downgrade:
// its target becomes the cluster version while the members still run the newer one, and it is complete once
// all of them run the target. --downgrade-check-time sets how often the leader checks for that.
//
// After a downgrade, the WAL still contains the entry that had raised the cluster version. An etcd of the
// target version would read it at startup and exit with "invalid downgrade". So, as in etcd, each member
// takes a Raft snapshot after the entry that lowers the version.

import {
  compareVersions,
  isBefore35,
  isDowngradeDone,
  type Membership,
  nextClusterVersion,
  parseVersion,
  type Version,
  versionText,
} from "#cluster";
import type { Environment } from "#config";
import { ETCD_VERSION, type MemberId, Operation } from "#proto";
import type { Replica } from "#replica";
import { setVersionInV2, V2_OPERATION } from "#state";
import { type Proposer, proposeAsLeader, proposeBytesAsLeader } from "../own-requests.js";
import type { Questions } from "../peers.js";
import type { BackgroundTask } from "./background-task.js";

const INTERVAL_MS = 4000;

export class ClusterVersion implements BackgroundTask {
  /** The term of the last poll, so that a new leader polls immediately. */
  private term = 0;
  private nextAt = 0;
  private nextDowngradeCheckAt: number;
  private isAsking = false;
  /** The cluster version and the downgrade target that were last logged. */
  private logged: string;
  private readyFor = "";

  constructor(
    private readonly members: Pick<Membership, "list" | "version" | "downgrade" | "noteServerVersions">,
    private readonly replica: Pick<
      Replica,
      "localId" | "isLeader" | "term" | "hasAppliedInTerm" | "requestLogSnapshot"
    > &
      Proposer,
    private readonly ask: Pick<Questions, "version">,
    private readonly environment: Pick<Environment, "clock" | "config" | "logger">,
  ) {
    this.nextDowngradeCheckAt = environment.config.downgradeCheckTimeMs > 0 ? 0 : Number.POSITIVE_INFINITY;
    this.logged = members.version;
  }

  onApplied(): void {
    const { replica } = this;
    if (isLower(this.members.version, this.logged)) replica.requestLogSnapshot();
    this.logChange();
    if (this.term !== replica.term && replica.isLeader && replica.hasAppliedInTerm) this.begin();
  }

  onTick(nowMs: number): void {
    const { replica, members } = this;
    if (!replica.isLeader) return;
    if (nowMs >= this.nextAt || (members.downgrade.enabled && nowMs >= this.nextDowngradeCheckAt))
      this.begin();
  }

  /**
   * Logs the lines by which tools follow a downgrade. Its start and its cancellation both change the cluster
   * version.
   */
  private logChange(): void {
    const { replica } = this;
    const { logger } = this.environment;
    const { version, downgrade } = this.members;
    const fields = { "local-member-id": replica.localId.toString(16) };
    if (version !== this.logged) {
      const from = this.logged;
      this.logged = version;
      if (from === "")
        logger.info("set initial cluster version", { ...fields, "cluster-version": shortOf(version) });
      else logger.info("updated cluster version", { ...fields, from: shortOf(from), to: shortOf(version) });
    }
    const target = downgrade.enabled && shortOf(downgrade.target) === shortOf(version) ? version : "";
    if (target === this.readyFor) return;
    this.readyFor = target;
    if (target !== "")
      logger.info("The server is ready to downgrade", {
        "target-version": target,
        "server-version": ETCD_VERSION,
      });
  }

  private begin(): void {
    if (this.isAsking) return;
    const { replica } = this;
    const { clock, config } = this.environment;
    const now = clock.now();
    const checksDowngrade = now >= this.nextDowngradeCheckAt;
    if (checksDowngrade) this.nextDowngradeCheckAt = now + config.downgradeCheckTimeMs;
    this.isAsking = true;
    this.term = replica.term;
    this.nextAt = now + INTERVAL_MS;
    askVersions(this.members, replica.localId, this.ask).then((versions) => {
      this.isAsking = false;
      if (replica.isLeader && replica.term === this.term) this.decide(versions, checksDowngrade);
    });
  }

  private decide(versions: readonly (Version | undefined)[], checksDowngrade: boolean): void {
    const { members, replica } = this;
    const { logger } = this.environment;
    const { downgrade } = members;
    members.noteServerVersions(versions);
    const current = parseVersion(members.version);
    const next = nextClusterVersion(current, versions, downgrade);
    if (next !== undefined) {
      // Each member logs the change when it is applied.
      const ver = versionText(next);
      if (versions.some(isBefore35)) proposeBytesAsLeader(replica, V2_OPERATION, setVersionInV2(ver));
      else proposeAsLeader(replica, Operation.ClusterVersionSet, { ver });
    } else if (checksDowngrade && isDowngradeDone(downgrade, versions)) {
      logger.info("the cluster has been downgraded", { "cluster-version": downgrade.target });
      proposeAsLeader(replica, Operation.DowngradeInfoSet, { enabled: false });
    }
  }
}

/** Returns the server version of every member; undefined for one that does not respond. */
export function askVersions(
  members: Pick<Membership, "list">,
  localId: MemberId,
  ask: Pick<Questions, "version">,
  timeoutMs?: number,
): Promise<(Version | undefined)[]> {
  const versions = members.list().map(async ({ id, peerUrls }) => {
    if (id === localId) return parseVersion(ETCD_VERSION);
    const response = await ask.version(peerUrls, timeoutMs);
    return response.ok ? parseVersion(response.value.etcdserver) : undefined;
  });
  return Promise.all(versions);
}

/** Shortens a version X.Y.Z to X.Y, the form used in log lines. */
function shortOf(version: string): string {
  return version.split(".").slice(0, 2).join(".");
}

function isLower(version: string, before: string): boolean {
  const [now, then] = [parseVersion(version), parseVersion(before)];
  return now !== undefined && then !== undefined && compareVersions(now, then) < 0;
}
