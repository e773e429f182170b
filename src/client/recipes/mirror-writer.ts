// Writes the changes of a mirror to its destination, in order and through outages. A request that has failed
// for the client may still arrive after newer ones, and must then do nothing.
//
// Every transaction therefore requires that a witness, which is any key that the mirror has copied, still has a
// known revision. After a failure the witness is rewritten with its own value, which disarms the request for
// good. Comparing the written keys would not do, because a deleted key looks like one that was never created.
//
// Without any witness, the transaction creates one of its keys under a lease, and that key is then put again without
// it. Revoking the lease disarms that transaction.

import { latin1Text } from "#base";
import { ErrLeaseNotFound, ErrPermissionDenied, type LeaseId } from "#proto";
import type { Client } from "../client.js";
import type { CallOptions } from "../config.js";
import { EtcdError, UnreachableError } from "../errors.js";
import { op } from "../kv.js";
import type { GetResponse, TxnResponse } from "../kv-messages.js";
import { compare, type Txn, type TxnOp } from "../txn.js";
import { isTransient, persist } from "./persist.js";

/** How many possible witnesses are remembered. */
const WITNESSES_MAX = 1000;
/** The TTL of the lease of a first key, in seconds. */
const FIRST_KEY_TTL = 60;

/** A put, or a deletion if there is no value. */
export interface Write {
  readonly key: Uint8Array;
  readonly value?: Uint8Array | undefined;
}

interface Witness {
  readonly key: Uint8Array;
  readonly revision: number;
}

export class MirrorWriter {
  private readonly witnesses = new Map<string, Witness>();
  /** The witness of a request that may still arrive. */
  private armed: Witness | undefined;
  private lease: LeaseId | undefined;
  private mayRead = true;
  private readonly options: CallOptions;

  constructor(
    private readonly client: Client,
    private readonly signal: AbortSignal | undefined,
    private readonly onRetry: ((error: Error) => void) | undefined,
  ) {
    // With the client's `callTimeoutMs`, a large transaction might never cross a slow link.
    this.options = { signal, timeoutMs: Number.POSITIVE_INFINITY };
  }

  /** Applies the writes in one transaction. */
  async write(writes: readonly Write[]): Promise<void> {
    const { signal, onRetry } = this;
    // A user who may only write cannot compare, so only a request that was never sent may be repeated.
    const mayRetry = (error: unknown): boolean =>
      isTransient(error) && (this.mayRead || error instanceof UnreachableError);
    while (!(await persist(signal, () => this.attempt(writes), mayRetry, onRetry)));
    if (this.lease !== undefined) await persist(signal, () => this.revoke(), isTransient, onRetry);
  }

  /** Returns false if it has to be called again, because it has only looked for a witness, or found it changed. */
  private async attempt(writes: readonly Write[]): Promise<boolean> {
    const success = writes.map(operationOf);
    if (!this.mayRead) return (await this.client.kv.txn({ success }, this.options)).succeeded;
    if (this.armed !== undefined) await this.disarm(this.armed);
    const [witness] = this.witnesses.values();
    if (witness === undefined) return this.findWitness(writes);
    this.armed = witness;
    const { succeeded, header } = await this.client.kv.txn(ifUnchanged(witness, success), this.options);
    this.armed = undefined;
    if (!succeeded) this.note(witness.key, undefined);
    else for (const { key, value } of writes) this.note(key, value && header.revision);
    return succeeded;
  }

  private async disarm(witness: Witness): Promise<void> {
    const touch = op.put(witness.key, "", { ignoreValue: true, ignoreLease: true });
    const { succeeded, header } = await this.repeat(ifUnchanged(witness, [touch]));
    this.note(witness.key, succeeded ? header.revision : undefined);
    this.armed = undefined;
  }

  /** Looks among the keys to be written. If none of them exists, it makes the writes, and returns whether they are done. */
  private async findWitness(writes: readonly Write[]): Promise<boolean> {
    try {
      const { responses } = await this.repeat({
        success: writes.map(({ key }) => op.get(key, { keysOnly: true })),
      });
      for (const { kvs } of responses as GetResponse[])
        for (const kv of kvs) this.note(kv.key, kv.modRevision);
    } catch (error) {
      if (!(error instanceof EtcdError) || error.row !== ErrPermissionDenied) throw error;
      this.mayRead = false;
    }
    if (this.witnesses.size > 0 || !this.mayRead) return false;
    const first = writes.find(({ value }) => value !== undefined);
    return first === undefined || ((await this.createWith(first, writes)) && this.attempt([first]));
  }

  /** Applies the writes, with `first` under the lease, unless that key exists. Returns whether it did. */
  private async createWith(first: Write, writes: readonly Write[]): Promise<boolean> {
    try {
      this.lease ??= (await this.client.lease.grant(FIRST_KEY_TTL, this.options)).id;
      const leased = op.put(first.key, first.value!, { lease: this.lease });
      const success = writes.map((write) => (write === first ? leased : operationOf(write)));
      const { succeeded, header } = await this.repeat(ifUnchanged({ key: first.key, revision: 0 }, success));
      if (succeeded) for (const { key, value } of writes) this.note(key, value && header.revision);
      return succeeded;
    } catch (error) {
      this.forgetLease(error);
      return false;
    }
  }

  private async revoke(): Promise<void> {
    await this.client.lease
      .revoke(this.lease!, this.options)
      .catch((error: unknown) => this.forgetLease(error));
    this.lease = undefined;
  }

  /** @throws `error`, unless it says that the lease is gone */
  private forgetLease(error: unknown): void {
    if (!(error instanceof EtcdError) || error.row !== ErrLeaseNotFound) throw error;
    this.lease = undefined;
  }

  private repeat(txn: Txn): Promise<TxnResponse> {
    return this.client.kv.txn(txn, { ...this.options, repeatable: true });
  }

  /** Records the revision of a key, or that it is no longer a witness. */
  private note(key: Uint8Array, revision: number | undefined): void {
    const { witnesses } = this;
    const name = latin1Text(key);
    if (revision === undefined) witnesses.delete(name);
    else if (witnesses.size < WITNESSES_MAX || witnesses.has(name)) witnesses.set(name, { key, revision });
  }
}

function ifUnchanged({ key, revision }: Witness, success: readonly TxnOp[]): Txn {
  return { compare: [compare.modRevision(key, "=", revision)], success };
}

function operationOf({ key, value }: Write): TxnOp {
  return value === undefined ? op.delete(key) : op.put(key, value);
}
