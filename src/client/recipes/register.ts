// A key that is there for as long as its program lives. It hangs on a lease, so it vanishes at most one TTL after the program has
// stopped. When the lease is lost in an outage, or the key is deleted by hand, the key is written again as soon as that is possible.
//
// A lease that counts as lost may still be there, as a new leader renews all leases. So it is revoked only when the key hangs on another one:
// others never see a program leave that is alive.

import { equalBytes } from "#base";
import { ErrLeaseNotFound, type KeyValue, type LeaseId } from "#proto";
import type { BaseClient } from "../base-client.js";
import { type BytesLike, bytesOf } from "../check.js";
import { EtcdError } from "../errors.js";
import { op } from "../kv.js";
import type { GetResponse } from "../kv-messages.js";
import { onAbort, whenAborted } from "../within.js";
import { guarded } from "./callbacks.js";
import { checkHoldOptions, endSession, Hold, type HoldOptions, inNewSession } from "./hold.js";
import { isPassing, persist, tidied } from "./persist.js";
import type { BaseSession } from "./session.js";

/** How many earlier values a registration recognizes when a delayed request writes one of them again. */
const REPLACED_MAX = 32;

/** A key that `client.register` keeps. */
export class Registration implements AsyncDisposable {
  readonly key: Uint8Array;
  private readonly over = new AbortController();
  private value: Uint8Array;
  /** The latest values before `value`. */
  private replaced: Uint8Array[] = [];
  /** The revision of the latest update that the cluster has acknowledged. */
  private updatedAt = 0;
  private lease: LeaseId | undefined;
  /** Sessions that are given up, on whose leases the key may still hang. */
  private former: BaseSession[] = [];
  private staying: Promise<void> = Promise.resolve();

  private constructor(
    private readonly client: BaseClient,
    key: BytesLike,
    value: BytesLike,
    private readonly options: Omit<HoldOptions, "signal">,
  ) {
    this.key = bytesOf(key, "the key");
    this.value = bytesOf(value, "the value");
  }

  /** Resolves when the key has been written. */
  static async create(client: BaseClient, key: BytesLike, value: BytesLike, options: HoldOptions) {
    checkHoldOptions(options, "register");
    const { signal, ttl, onRetry } = options;
    const registration = new Registration(client, key, value, { ttl, onRetry });
    const hold = await registration.enter(signal, onRetry).catch(async (error: unknown) => {
      await tidied(registration.endFormer());
      throw error;
    });
    const stopListening = onAbort(signal, () => registration.over.abort());
    registration.staying = registration.stay(hold).finally(stopListening);
    // `close` reports a failure.
    registration.staying.catch(() => {});
    return registration;
  }

  /** Replaces the value, now and for every time that the key is written again. */
  async update(value: BytesLike): Promise<void> {
    const previous = this.value;
    this.value = bytesOf(value, "the value");
    this.replaced = [previous, ...this.replaced].slice(0, REPLACED_MAX);
    await this.writeValue();
  }

  private async writeValue(): Promise<void> {
    const { signal } = this.over;
    const write = async (): Promise<void> => {
      const written = this.value;
      const { header } = await this.client.kv.put(this.key, written, {
        lease: this.lease,
        repeatable: true,
        signal,
      });
      this.updatedAt = header.revision;
      // A newer update that was made meanwhile may have come before this.
      if (written !== this.value) await write();
    };
    // Without the lease the key is about to be written again.
    const isLost = (error: unknown): boolean => error instanceof EtcdError && error.row === ErrLeaseNotFound;
    await persist(signal, write, (error) => isPassing(error) || isLost(error));
  }

  /**
   * A write that failed for the client can still take effect later, on top of a newer value. This undoes it.
   */
  private onWrite({ value, lease, modRevision }: KeyValue): void {
    if (modRevision <= this.updatedAt || lease !== this.lease || equalBytes(value, this.value)) return;
    if (!this.replaced.some((replaced) => equalBytes(replaced, value))) return;
    const { signal } = this.over;
    const onRetry = guarded("onRetry", this.options.onRetry);
    const mayPass = (error: unknown): boolean => error instanceof EtcdError && !this.client.isClosed;
    persist(signal, () => this.writeValue(), mayPass, onRetry).catch((error: unknown) => {
      if (!signal.aborted && !this.client.isClosed) throw error;
    });
  }

  /** Deletes the key. */
  async close(): Promise<void> {
    this.over.abort();
    await this.staying;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async stay(first: Hold): Promise<void> {
    const { signal } = this.over;
    try {
      for (let hold = first; ; ) {
        await whenAborted(hold.signal, signal);
        await this.giveUp(hold.leave());
        if (signal.aborted || this.client.isClosed) return;
        hold = await persist(
          signal,
          () => this.enter(signal, guarded("onRetry", this.options.onRetry)),
          // Once the key has been written, even a refusal may pass: the user gets the permission back.
          (error) => error instanceof EtcdError && !this.client.isClosed,
        );
        void this.endFormer();
      }
    } catch (error) {
      if (!signal.aborted && !this.client.isClosed) throw error;
    } finally {
      await this.endFormer();
    }
  }

  /** Leaves a session to `endFormer`. */
  private async giveUp(session: BaseSession): Promise<void> {
    session.orphan();
    this.former.push(session);
  }

  /** Revokes the leases of the sessions that were given up. */
  private async endFormer(): Promise<void> {
    await Promise.all(this.former.splice(0).map((session) => endSession(session)));
  }

  private enter(signal: AbortSignal | undefined, onRetry: HoldOptions["onRetry"]): Promise<Hold> {
    const { client, key, options } = this;
    const write = async (session: BaseSession): Promise<Hold> => {
      this.lease = session.lease;
      for (;;) {
        const { value } = this;
        const success = [op.put(key, value, { lease: session.lease }), op.get(key, { keysOnly: true })];
        const { responses } = await client.kv.txn({ success }, { repeatable: true, signal });
        // An update that was made meanwhile may have come before this.
        if (value !== this.value) continue;
        const { createRevision } = (responses[1] as GetResponse).kvs[0];
        return new Hold(session, { key, revision: createRevision }, "the registration", (kv) =>
          this.onWrite(kv),
        );
      }
    };
    return inNewSession(client, { ttl: options.ttl, signal, onRetry }, write, (session) =>
      this.giveUp(session),
    );
  }
}
