// The `Namespace` class of the npm package etcd3, reimplemented on our client. It provides the key, lease,
// lock, watch and election operations under a key prefix. The `Etcd3` client is a namespace with an empty
// prefix.

import * as builders from "./builders.js";
import { type Calls, serviceClient } from "./calls.js";
import { Election } from "./election.js";
import type { CompareTarget } from "./enums.js";
import { type ILeaseOptions, Lease } from "./lease.js";
import { Lock } from "./lock.js";
import { type Rangable, Range, toBuffer } from "./range.js";
import { type ISTMOptions, SoftwareTransaction } from "./stm.js";
import { WatchBuilder } from "./watch.js";

export class KVClient extends serviceClient("KV") {}
export class LeaseClient extends serviceClient("Lease") {}
export class WatchClient extends serviceClient("Watch") {}

export class Namespace {
  /** The low-level service clients. They do not apply the namespace's prefix. */
  readonly kv: KVClient;
  readonly leaseClient: LeaseClient;
  readonly watchClient: WatchClient;

  constructor(
    /** For internal use by the classes of this package. */
    readonly calls: Calls,
    readonly prefix: Buffer,
  ) {
    this.kv = new KVClient(calls);
    this.leaseClient = new LeaseClient(calls);
    this.watchClient = new WatchClient(calls);
  }

  get(key: string | Buffer): builders.SingleRangeBuilder {
    return new builders.SingleRangeBuilder(this, key);
  }
  getAll(): builders.MultiRangeBuilder {
    return new builders.MultiRangeBuilder(this);
  }
  put(key: string | Buffer): builders.PutBuilder {
    return new builders.PutBuilder(this, key);
  }
  delete(): builders.DeleteBuilder {
    return new builders.DeleteBuilder(this);
  }

  /** Creates a lease with the given TTL in seconds. */
  lease(ttl: number, options?: ILeaseOptions): Lease {
    return new Lease(this.calls, this.prefix, ttl, options);
  }
  lock(key: string | Buffer): Lock {
    return new Lock(this.calls, this.prefix, key);
  }
  stm(options?: Partial<ISTMOptions>): SoftwareTransaction {
    return new SoftwareTransaction(this, options);
  }
  if(
    key: string | Buffer,
    column: keyof typeof CompareTarget,
    cmp: keyof typeof builders.comparator,
    value: string | Buffer | number,
  ): builders.ComparatorBuilder {
    return new builders.ComparatorBuilder(this).and(key, column, cmp, value);
  }
  watch(): WatchBuilder {
    return new WatchBuilder(this.calls, this.prefix);
  }
  range(range: Rangable): Range {
    return Range.from(range);
  }
  namespace(prefix: string | Buffer): Namespace {
    return new Namespace(this.calls, Buffer.concat([this.prefix, toBuffer(prefix)]));
  }
  /**
   * Returns an election. `ttl` is the number of seconds after which an unresponsive leader is replaced
   * (default 60).
   */
  election(name: string, ttl?: number): Election {
    return new Election(this, name, ttl);
  }
}
