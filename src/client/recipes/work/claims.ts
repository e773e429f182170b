// Claims the jobs of a work queue for one worker. A claim is the key `running/ID` under the worker's lease.
// It keeps other workers from running the job, and expires if the worker dies. This file also checks
// periodically that the claims of long jobs still exist, which is how a worker learns that a job was
// canceled.

import type { LeaseId } from "#proto";
import { isTooLarge } from "../../errors.js";
import { op } from "../../kv.js";
import type { GetResponse } from "../../kv-messages.js";
import { compare } from "../../txn.js";
import { onAbort } from "../../within.js";
import { isTransient } from "../persist.js";
import { ClaimedJob, type ClaimScope } from "./claimed-job.js";
import type { StoredJob } from "./keys.js";

/** Interval of the check whether a running job was canceled. Shorter jobs are never checked. */
const CHECK_MS = 1000;

export class Claims {
  /** By job id. The value is undefined while the claim is being requested. */
  private readonly held = new Map<string, ClaimedJob | undefined>();

  /** @param workerName what operators see in the claims */
  constructor(
    readonly scope: ClaimScope,
    private readonly workerName: string,
    onError: (error: unknown) => void,
  ) {
    this.checkPeriodically(onError);
  }

  get lease(): LeaseId {
    return this.scope.session.lease;
  }

  has(id: string): boolean {
    return this.held.has(id);
  }

  /** Returns undefined if another worker was faster. Call `forget` when the job has ended. */
  async claim(job: StoredJob, signal: AbortSignal): Promise<ClaimedJob | undefined> {
    const { id } = job.position;
    if (this.held.has(id)) return undefined;
    this.held.set(id, undefined);
    let claimed: ClaimedJob | undefined;
    try {
      claimed = await this.request(job, signal);
      return claimed;
    } finally {
      if (claimed === undefined) this.held.delete(id);
      else this.held.set(id, claimed);
    }
  }

  forget(job: ClaimedJob): void {
    this.held.delete(job.id);
  }

  private async request(job: StoredJob, signal: AbortSignal): Promise<ClaimedJob | undefined> {
    const { scope, lease } = this;
    const { keys, txns } = scope;
    const [running, started] = [keys.runningKey(job.position.id), keys.startedKey(job.position.id)];
    const state = [op.get(running), op.get(started), op.get(job.key)];
    const txn = {
      compare: [
        compare.createRevision(job.key, "=", job.createRevision),
        compare.createRevision(running, "=", 0),
      ],
      success: [op.put(running, this.workerName, { lease }), op.put(started, ""), ...state],
      failure: state,
    };
    try {
      const { responses } = await scope.persist(() => txns.run(txn), signal);
      const [claim, starts, stored] = responses.slice(-3).map((response) => (response as GetResponse).kvs[0]);
      // A claim under this lease that is not held yet comes from a request whose response was lost.
      if (claim?.lease !== lease || stored?.createRevision !== job.createRevision) return undefined;
      return new ClaimedJob(scope, job, stored.value, claim.createRevision, (starts?.version ?? 1) - 1);
    } catch (error) {
      // If it was the response that was too large, the claim exists.
      if (isTooLarge(error)) {
        const release = { compare: [compare.lease(running, "=", lease)], success: [op.delete(running)] };
        await scope.persist(() => txns.run(release));
      }
      throw error;
    }
  }

  private checkPeriodically(onError: (error: unknown) => void): void {
    let seen = new Set<ClaimedJob | undefined>();
    let isChecking = false;
    const check = async (): Promise<void> => {
      if (isChecking) return;
      const jobs = [...this.held.values()];
      const longRunning = jobs.filter((job) => seen.has(job));
      seen = new Set(jobs);
      isChecking = true;
      try {
        await Promise.all(longRunning.map((job) => job?.checkClaim()));
      } catch (error) {
        // In an outage the next interval checks again.
        if (!isTransient(error)) onError(error);
      }
      isChecking = false;
    };
    const timer = setInterval(check, CHECK_MS);
    onAbort(this.scope.session.ended, () => clearInterval(timer));
  }
}
