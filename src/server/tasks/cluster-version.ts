// Keeps the version of the cluster: the lowest one among its members. The leader asks the others for theirs once it has committed
// in its term, and then every 4 seconds. The same rounds carry out a downgrade: its target becomes the cluster's version while the
// members are still newer. Once all of them run the target the downgrade is over; --downgrade-check-time says how often the leader
// looks for that.
//
// The log still has the entry that had raised the cluster to the version before. An etcd of the target would read it at its start, and end
// with "invalid downgrade". So each member takes a log snapshot behind the entry that lowers the version, as etcd does.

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
  /** The term of the last round, so that a new leader begins at once. */
  private term = 0;
  private nextAt = 0;
  private nextDowngradeCheckAt: number;
  private isAsking = false;
  /** The cluster version and the downgrade of which the log has a line. */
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

  /** The lines by which tools follow a downgrade: it begins and is cancelled with a change of the cluster version. */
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

/** X.Y of a version X.Y.Z, as log lines have it. */
function shortOf(version: string): string {
  return version.split(".").slice(0, 2).join(".");
}

function isLower(version: string, before: string): boolean {
  const [now, then] = [parseVersion(version), parseVersion(before)];
  return now !== undefined && then !== undefined && compareVersions(now, then) < 0;
}
