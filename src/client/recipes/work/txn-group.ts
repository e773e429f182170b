// Batches the transactions of a work queue's worker: those that arrive while a request is in flight are
// nested in the next one. A worker with many short jobs therefore sends few requests, and one with few jobs
// does not wait.

import { setImmediate as nextTurn } from "node:timers/promises";
import type { BaseClient } from "../../base-client.js";
import { op } from "../../kv.js";
import type { TxnResponse } from "../../kv-messages.js";
import type { Txn } from "../../txn.js";
import { isTransient } from "../persist.js";

/**
 * Transactions per request. etcd allows 128 operations, and a nested transaction gets only what its parent
 * leaves.
 */
const PARTS_MAX = 100;

interface Part {
  readonly txn: Txn;
  resolve(response: Pick<TxnResponse, "succeeded" | "responses">): void;
  reject(error: unknown): void;
}

export class TxnGroup {
  private readonly waiting: Part[] = [];
  private isSending = false;

  constructor(private readonly client: BaseClient) {}

  /** Runs a small idempotent transaction, which is retried if its response is lost. */
  run(txn: Txn): Promise<Pick<TxnResponse, "succeeded" | "responses">> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ txn, resolve, reject });
      if (!this.isSending) void this.send();
    });
  }

  private async send(): Promise<void> {
    this.isSending = true;
    // Transactions from the same event-loop iteration share a request.
    await nextTurn();
    while (this.waiting.length > 0) {
      const parts = this.waiting.splice(0, PARTS_MAX);
      await this.sendTogether(parts).catch((error: unknown) => {
        // One transaction can fail the whole batch, for example if its lease is gone, so send each on its
        // own.
        if (parts.length > 1 && !isTransient(error))
          return Promise.all(parts.map((part) => this.sendTogether([part]).catch(part.reject)));
        for (const part of parts) part.reject(error);
      });
    }
    this.isSending = false;
  }

  private async sendTogether(parts: readonly Part[]): Promise<void> {
    const success = parts.map(({ txn }) => op.txn(txn));
    const { responses } = await this.client.kv.txn({ success }, { repeatable: true });
    for (const [i, part] of parts.entries()) part.resolve(responses[i] as TxnResponse);
  }
}
