// The checks behind the HTTP health endpoints. /health is the legacy endpoint, which checks for alarms, then
// for a leader, and then does a read. /livez reports whether the process should be restarted, and /readyz
// whether it should receive traffic. Both consist of named checks.

import { utf8 } from "#base";
import { ErrStopped, STUCK_WRITES } from "#proto";
import type { Replica } from "#replica";
import type { Alarms } from "#state";
import { confirmed } from "../own-requests.js";
import type { StuckWrites } from "../stuck-writes.js";

/** Undefined if a check passed, and otherwise the reason why it failed. */
export type CheckResult = string | undefined;
export type Check = () => Promise<CheckResult>;

const PROBE_KEY = utf8("consistent_index");

/** Checks that run only with `?include=NAME` or under their own path, because a member that fails them still serves. */
export const OPTIONAL_CHECKS: readonly string[] = ["disk"];

export class HealthChecks {
  // Results so far, for the metrics.
  healthSuccess = 0;
  healthFailures = 0;
  /** `type/name` -> last result (1 pass, 0 fail). */
  readonly last = new Map<string, number>();
  /** `type/name/status` -> number of results. */
  readonly totals = new Map<string, number>();
  readonly livez: ReadonlyMap<string, Check>;
  readonly readyz: ReadonlyMap<string, Check>;

  constructor(
    private readonly replica: Replica,
    private readonly alarms: Alarms,
    private readonly stuckWrites: StuckWrites,
  ) {
    const serializableRead: Check = async () => this.probe();
    this.livez = new Map([["serializable_read", serializableRead]]);
    this.readyz = new Map<string, Check>([
      ["data_corruption", async () => (alarms.corrupt ? "alarm activated: CORRUPT" : undefined)],
      ["serializable_read", serializableRead],
      ["linearizable_read", () => this.linearizableRead()],
      ["non_learner", async () => (replica.isLearner ? "not supported for learner" : undefined)],
      ["disk", () => this.disk()],
    ]);
  }

  observe(type: string, name: string, passed: boolean): void {
    this.last.set(`${type}/${name}`, passed ? 1 : 0);
    const key = `${type}/${name}/${passed ? "success" : "error"}`;
    this.totals.set(key, (this.totals.get(key) ?? 0) + 1);
  }

  /**
   * Returns why /health reports false, or undefined if the member is healthy.
   * @param excluded the alarms to ignore, and "STUCK" to ignore that writes are not being committed
   */
  async health(serializable: boolean, excluded: readonly string[]): Promise<CheckResult> {
    for (const alarm of this.alarms.names()) if (!excluded.includes(alarm)) return `ALARM ${alarm}`;
    const { hasLeader, isStopped } = this.replica;
    if (!serializable && !hasLeader && !isStopped) return "RAFT NO LEADER";
    const failed = serializable ? this.probe() : await this.linearizableRead(excluded.includes("STUCK"));
    return failed === undefined ? undefined : `RANGE ERROR:${failed}`;
  }

  private async linearizableRead(ignoresWrites = false): Promise<CheckResult> {
    // All members apply a long entry at the same time, so waiting for it would take all of them out of service.
    const { applying, health } = this.replica;
    const error = await confirmed(this.replica, health.mayBeBehind || !applying.isMidEntry);
    if (error !== undefined) return error.message;
    // In etcd this read fails when the disks of a quorum hang, and load balancers rely on that.
    return !ignoresWrites && (await this.stuckWrites.exist()) ? STUCK_WRITES : this.probe();
  }

  /** A full disk passes, because clients must still reach a cluster without space to delete keys. */
  private async disk(): Promise<CheckResult> {
    const { replica } = this;
    const isFull = (replica.origin.wal.spaceProblem ?? replica.spaceProblem) !== undefined;
    return isFull || (await replica.health.probeDisk()) ? undefined : "a write has not completed in time";
  }

  /**
   * Reads a key from the database, which throws if that is broken. A member that has failed is reported too,
   * because the process that embeds it may keep running.
   */
  private probe(): CheckResult {
    if (this.replica.isStopped) return ErrStopped.message;
    this.replica.origin.backend.get("meta", PROBE_KEY);
    return undefined;
  }
}
