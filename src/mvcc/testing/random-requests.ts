// Generates random KV requests for differential tests, in which a store is compared with its model or a
// server with etcd. The requests use only a few keys, so that they interact. They cover every option, and
// past, compacted and future revisions. A few of them are deliberately invalid.

import { create } from "@bufbuild/protobuf";
import { compareBytes, type Random, utf8 } from "#base";
import { rpcpb } from "#proto";

export interface Choice {
  readonly keys: readonly Uint8Array[];
  /** The lease IDs that puts use. Some may not exist. */
  readonly leases: readonly bigint[];
  /** Values that are occasionally written instead of short strings. */
  readonly values?: readonly Uint8Array[];
  /** Generate only the fields that matter for authorization: keys, ranges and leases. */
  readonly isPlain?: boolean;
  /**
   * Set this if both sides sort equal elements in the same order. Otherwise no request is generated whose set
   * of results depends on that order.
   */
  readonly isExact?: boolean;
}

const NOTHING = new Uint8Array(0);
const FROM_KEY = new Uint8Array(1);

export class RandomRequests {
  /** The current revision and the compaction revision, as far as the caller knows them. */
  revision = 1;
  compacted = 0;
  private values = 0;

  constructor(
    readonly random: Random,
    private readonly choice: Choice,
  ) {}

  pick<T>(from: readonly T[]): T {
    return from[this.random.below(from.length)];
  }

  oneIn(n: number): boolean {
    return this.random.below(n) === 0;
  }

  /**
   * Returns a single key, a range, an open-ended range, or occasionally a range whose end is before its
   * start.
   */
  keyRange(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const ends = [this.key(), this.key()];
    if (!this.oneIn(50)) ends.sort(compareBytes);
    return { key: ends[0], rangeEnd: this.pick([NOTHING, NOTHING, ends[1], ends[1], FROM_KEY]) };
  }

  /**
   * Returns either a readable revision or an edge case: negative, in the future, or at or below the
   * compaction revision.
   */
  otherRevision(): bigint {
    const { random, revision, compacted } = this;
    const kept = compacted + 1 + random.below(Math.max(1, revision - compacted));
    const odd = [-1, revision + 1 + random.below(3), Math.max(1, compacted - random.below(5)), compacted];
    return BigInt(this.oneIn(2) ? this.pick(odd) : kept);
  }

  /** @param isAlone false if the range is part of a transaction */
  range(isAlone = true): rpcpb.RangeRequest {
    const { random } = this;
    const isExact = this.choice.isExact === true;
    const sortTarget = (isAlone || isExact) && this.option(3) ? random.below(5) : 0;
    return create(rpcpb.RangeRequestSchema, {
      ...this.keyRange(),
      ...(this.option(100) && { key: NOTHING }),
      revision: this.option(3) ? this.otherRevision() : 0n,
      limit: (sortTarget === 0 || isExact) && this.option(2) ? BigInt(random.below(12) - 1) : 0n,
      sortOrder: this.option(2) ? random.below(3) : 0,
      sortTarget,
      serializable: this.option(6),
      keysOnly: this.option(6),
      countOnly: this.option(10),
      ...(this.option(4) && {
        minModRevision: this.nearRevision(),
        maxModRevision: this.nearRevision(),
        minCreateRevision: this.nearRevision(),
        maxCreateRevision: this.nearRevision(),
      }),
    });
  }

  put(): rpcpb.PutRequest {
    const ignoreValue = this.option(12);
    const ignoreLease = this.option(12);
    return create(rpcpb.PutRequestSchema, {
      key: this.option(200) ? NOTHING : this.key(),
      value: ignoreValue && !this.oneIn(6) ? NOTHING : this.value(),
      lease: ignoreLease && !this.oneIn(6) ? 0n : this.lease(),
      prevKv: this.oneIn(3),
      ignoreValue,
      ignoreLease,
    });
  }

  delete(): rpcpb.DeleteRangeRequest {
    const range = this.oneIn(3) ? this.keyRange() : { key: this.option(200) ? NOTHING : this.key() };
    return create(rpcpb.DeleteRangeRequestSchema, { ...range, prevKv: this.oneIn(3) });
  }

  /** @param depth how many more levels of transactions may be nested */
  txn(depth: number): rpcpb.TxnRequest {
    const some = <T>(most: number, make: () => T): T[] =>
      Array.from({ length: this.random.below(most + 1) }, make);
    const operation = () =>
      create(rpcpb.RequestOpSchema, {
        request: this.option(100) ? { case: undefined } : this.operation(depth),
      });
    return create(rpcpb.TxnRequestSchema, {
      compare: some(2, () => this.compare()),
      success: some(3, operation),
      failure: some(3, operation),
    });
  }

  /** Returns an operation of any kind, for use in a transaction. */
  operation(depth: number): Exclude<rpcpb.RequestOp["request"], { case: undefined }> {
    const kind = this.random.below(depth === 0 ? 9 : 12);
    if (kind < 3) return { case: "requestRange", value: this.range(false) } as const;
    if (kind < 7) return { case: "requestPut", value: this.put() } as const;
    if (kind < 9) return { case: "requestDeleteRange", value: this.delete() } as const;
    return { case: "requestTxn", value: this.txn(depth - 1) } as const;
  }

  private option(n: number): boolean {
    return this.choice.isPlain !== true && this.oneIn(n);
  }

  private key(): Uint8Array {
    return this.pick(this.choice.keys);
  }

  private lease(): bigint {
    return this.oneIn(3) ? this.pick(this.choice.leases) : 0n;
  }

  private value(): Uint8Array {
    const { values = [] } = this.choice;
    const kind = this.random.below(20);
    if (kind === 0) return NOTHING;
    if (kind === 1 && values.length > 0) return this.pick(values);
    return utf8(kind < 8 ? String(this.random.below(5)) : `v${this.values++}`);
  }

  /** Returns a recent revision or, half of the time, 0 (which means none). */
  private nearRevision(): bigint {
    if (this.oneIn(2)) return 0n;
    return BigInt(Math.max(0, this.revision - this.random.below(4 * this.choice.keys.length)));
  }

  private compare(): rpcpb.Compare {
    const target = this.random.below(5);
    return create(rpcpb.CompareSchema, {
      ...(this.oneIn(5) ? this.keyRange() : { key: this.option(200) ? NOTHING : this.key() }),
      result: this.random.below(4),
      target,
      targetUnion: this.operand(this.option(10) ? this.random.below(6) : target),
    });
  }

  private operand(target: number): rpcpb.Compare["targetUnion"] {
    switch (target) {
      case 0:
        return { case: "version", value: BigInt(this.random.below(4)) };
      case 1:
        return { case: "createRevision", value: this.nearRevision() };
      case 2:
        return { case: "modRevision", value: this.nearRevision() };
      case 3:
        return { case: "value", value: utf8(String(this.random.below(5))) };
      case 4:
        return { case: "lease", value: this.lease() };
      default:
        return { case: undefined };
    }
  }
}
