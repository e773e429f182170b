// Writes the steps of an undo. Every write is in a transaction that compares the key's mod revision with the
// plan's, so it never overwrites what the operator has not seen, and sending it twice is harmless. After a
// lost response the transaction is therefore sent again. If its comparison then fails, the current keys tell
// whether the first attempt was applied or another client was faster.

import { type CallOptions, type Client, compare, EtcdError, isTooLarge, op } from "#client";
import { ErrLeaseNotFound, ErrPermissionDenied, NO_LEASE } from "#proto";
import { isSame, type Step } from "./plan.js";

/** The default limits of a server are 128 operations and 1.5 MiB. A batch that it rejects is split. */
const BATCH_KEYS = 128;
const BATCH_BYTES = 1_000_000;
/** How often a transaction is sent before its error ends the undo. */
const ATTEMPTS = 5;

export class UndoWriter {
  readonly written: Step[] = [];
  /** Keys that another client changed after the plan was made. */
  readonly overtaken: Step[] = [];
  /** Keys whose lease expired after the plan was made. */
  readonly leaseGone: Step[] = [];
  /** Keys that the cluster does not let this user write. */
  readonly rejected: { readonly step: Step; readonly reason: string }[] = [];
  /** All acknowledged writes have revisions above `before`, up to and including `last`. */
  before: number;
  last: number;
  /** The number of transactions that are known to have been applied. */
  transactions = 0;
  /** Whether a transaction got no response, so that it may have been applied at an unknown revision. */
  hasLostResponse = false;

  /** @param revision the revision at which the plan read the current keys */
  constructor(
    private readonly client: Pick<Client, "kv">,
    private readonly options: CallOptions,
    revision: number,
  ) {
    this.before = revision;
    this.last = revision;
  }

  /** Writes the steps in order. After `stop` is aborted, it returns at the end of the current batch. */
  async write(steps: readonly Step[], stop: AbortSignal): Promise<void> {
    for (const batch of batchesOf(steps)) if (!stop.aborted) await this.writeBatch(batch);
  }

  /** A batch that is rejected because of some of its keys is halved, until the others are written. */
  private async writeBatch(steps: readonly Step[]): Promise<void> {
    try {
      for (let left = steps; left.length > 0;) left = await this.attempt(left);
    } catch (error) {
      if (!(error instanceof EtcdError) || !concernsKeys(error)) throw error;
      const settled = new Set([...this.written.slice(-steps.length), ...this.overtaken.slice(-steps.length)]);
      const left = steps.filter((step) => !settled.has(step));
      if (left.length > 1) {
        await this.writeBatch(left.slice(0, left.length >> 1));
        await this.writeBatch(left.slice(left.length >> 1));
      } else if (error.row === ErrLeaseNotFound) this.leaseGone.push(...left);
      else this.rejected.push(...left.map((step) => ({ step, reason: reasonOf(error, step) })));
    }
  }

  /** Writes all steps or none. Returns those that still have to be written. */
  private async attempt(steps: readonly Step[]): Promise<Step[]> {
    const { header, succeeded, responses } = await this.send(steps);
    if (succeeded) {
      if (this.transactions++ === 0 && !this.hasLostResponse) this.before = header.revision - 1;
      this.last = header.revision;
      this.written.push(...steps);
      return [];
    }
    return steps.filter((step, i) => {
      const response = responses[i];
      const found = response.type === "get" ? response.kvs[0] : undefined;
      if ((found?.modRevision ?? 0) === step.guard) return true;
      if (!isSame(found, step.wanted)) this.overtaken.push(step);
      else {
        this.written.push(step);
        if (this.hasLostResponse) this.last = Math.max(this.last, found?.modRevision ?? header.revision);
      }
      return false;
    });
  }

  private async send(steps: readonly Step[]): ReturnType<Client["kv"]["txn"]> {
    const txn = {
      compare: steps.map(({ key, guard }) => compare.modRevision(key, "=", guard)),
      success: steps.map(({ key, wanted }) =>
        wanted === undefined ? op.delete(key) : op.put(key, wanted.value, { lease: wanted.lease }),
      ),
      failure: steps.map(({ key }) => op.get(key)),
    };
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.client.kv.txn(txn, this.options);
      } catch (error) {
        if (!(error instanceof EtcdError) || !error.retryable) throw error;
        this.hasLostResponse = true;
        if (attempt === ATTEMPTS) throw error;
      }
    }
  }
}

function concernsKeys(error: EtcdError): boolean {
  return error.row === ErrLeaseNotFound || error.row === ErrPermissionDenied || isTooLarge(error);
}

function reasonOf({ row, text }: EtcdError, { wanted }: Step): string {
  if (text.includes("trying to send message")) return `${text}; raise etcdctl's --max-request-bytes`;
  const isLeased = row === ErrPermissionDenied && (wanted?.lease ?? NO_LEASE) !== NO_LEASE;
  return isLeased ? `${text}; this needs write permission for all keys of its lease` : text;
}

function* batchesOf(steps: readonly Step[]): Generator<Step[], void> {
  let batch: Step[] = [];
  let bytes = 0;
  for (const step of steps) {
    // The key is in the comparison and in both branches.
    const size = 3 * step.key.length + (step.wanted?.value.length ?? 0);
    if (batch.length === BATCH_KEYS || (batch.length > 0 && bytes + size > BATCH_BYTES)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(step);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
