// Reads and writes of several keys that happen together or not at all, without a lock. The function reads and decides; its writes are
// sent at its end, in one transaction that holds only if no key that it has read was changed meanwhile. Otherwise the function runs again.
//
// All reads of one run show the same revision, so a run never sees half of a change.

import { ErrCompacted } from "#proto";
import type { BaseClient } from "../base-client.js";
import { encodeValue } from "../codec.js";
import type { CallOptions } from "../config.js";
import { EtcdError } from "../errors.js";
import { op } from "../kv.js";
import type { GetResponse } from "../kv-messages.js";
import type { OptionNames } from "../options.js";
import type { PutOptions } from "../range.js";
import { compare, type TxnOp } from "../txn.js";
import { readValue } from "./change.js";
import { keyOf } from "./key-name.js";
import { pause } from "./persist.js";
import type { Scope } from "./view.js";

/** Pause before a function runs again whose keys were changed meanwhile. */
const AGAIN_MS = 5;

/** Options of `stm` and `update`. */
export interface TransactionOptions extends Pick<CallOptions, "signal"> {
  /** Writes again when a lost connection hides whether it happened: if a second execution does no harm. Default: fails with Unavailable. */
  repeatable?: boolean | undefined;
}

export const TRANSACTION_OPTIONS: OptionNames<TransactionOptions> = { signal: true, repeatable: true };

/** What the function of `stm` gets. */
export class Transaction<T> {
  /** The modification revision of each key read; 0: it did not exist. */
  private readonly read = new Map<string, { readonly revision: number; readonly value: T | undefined }>();
  private readonly written = new Map<string, { readonly operation: TxnOp; readonly value: T | undefined }>();
  /** The one that all reads show: that of the first answer. */
  private revision: number | undefined;
  /** That revision is gone: the run took too long. */
  isOutdated = false;
  /** Settles with the read whose answer will have that revision. Others wait for it. */
  private first: Promise<void> | undefined;

  constructor(
    private readonly client: BaseClient,
    private readonly scope: Scope<T>,
    private readonly options: TransactionOptions,
  ) {}

  /** The value, or undefined if the key does not exist. What this transaction has written counts. */
  async get(key: string): Promise<T | undefined> {
    const known = this.written.get(key) ?? this.read.get(key);
    if (known !== undefined) return known.value;
    const { kvs } = await this.fetch(this.keyOf(key));
    const value = kvs.length === 0 ? undefined : readValue(this.scope.codec, key, kvs[0].value);
    this.read.set(key, { revision: kvs[0]?.modRevision ?? 0, value });
    return value;
  }

  /** Writes the key when the transaction ends. */
  put(key: string, value: T, options?: Pick<PutOptions, "lease">): void {
    const operation = op.put(this.keyOf(key), encodeValue(this.scope.codec, value, key), options);
    this.written.set(key, { operation, value });
  }

  /** Deletes the key when the transaction ends. */
  delete(key: string): void {
    this.written.set(key, { operation: op.delete(this.keyOf(key)), value: undefined });
  }

  /** Returns false when a key that was read has changed: nothing is written then. */
  async commit(): Promise<boolean> {
    if (this.written.size === 0) return true;
    const conditions = [...this.read].map(([key, { revision }]) =>
      compare.modRevision(this.keyOf(key), "=", revision),
    );
    const success = [...this.written.values()].map(({ operation }) => operation);
    return (await this.client.kv.txn({ compare: conditions, success }, this.options)).succeeded;
  }

  /** Reads of a function that makes several at once show one revision, too. */
  private async fetch(key: Uint8Array): Promise<GetResponse> {
    while (this.first !== undefined) await this.first;
    const { revision } = this;
    const answer = this.client.kv.get(key, { revision, signal: this.options.signal });
    if (revision === undefined) {
      const settle = (response?: GetResponse): void => {
        this.revision = response?.header.revision;
        this.first = undefined;
      };
      // After a failure the next read is the first one.
      this.first = answer.then(settle, () => settle());
    } else {
      answer.catch((error: unknown) => {
        this.isOutdated ||= error instanceof EtcdError && error.row === ErrCompacted;
      });
    }
    return answer;
  }

  private keyOf(key: string): Uint8Array {
    return keyOf(this.scope.prefix, key);
  }
}

/** Runs `work` until what it has read is still true when it writes. */
export async function transact<T, R>(
  client: BaseClient,
  scope: Scope<T>,
  work: (transaction: Transaction<T>) => R | Promise<R>,
  options: TransactionOptions,
): Promise<R> {
  for (;;) {
    const transaction = new Transaction(client, scope, options);
    try {
      const result = await work(transaction);
      if (await transaction.commit()) return result;
    } catch (error) {
      if (!transaction.isOutdated) throw error;
    }
    await pause(AGAIN_MS, options.signal);
  }
}
