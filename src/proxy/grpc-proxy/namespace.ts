// Implements the gRPC proxy's --namespace: callers see only the keys that start with a prefix, and see them
// without it. The `enter` methods add the prefix to a request's keys, and the `leave` methods remove it from
// a response's.

import { prefixEnd } from "#client";
import type { mvccpb, rpcpb } from "#proto";

interface Range {
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

export class Namespace {
  private readonly prefix: Uint8Array;

  constructor(prefix: string) {
    this.prefix = Buffer.from(prefix);
  }

  get isEmpty(): boolean {
    return this.prefix.length === 0;
  }

  /** Adds the prefix to a key. An empty key stays empty, so that the cluster rejects it. */
  key(key: Uint8Array): Uint8Array {
    return key.length === 0 ? key : Buffer.concat([this.prefix, key]);
  }

  /** Adds the prefix to a range end. An open-ended range is limited to the end of the namespace. */
  end(rangeEnd: Uint8Array): Uint8Array {
    if (rangeEnd.length === 0) return rangeEnd;
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    return isOpen ? prefixEnd(this.prefix) : Buffer.concat([this.prefix, rangeEnd]);
  }

  enterRange(range: Range): void {
    range.key = this.key(range.key);
    range.rangeEnd = this.end(range.rangeEnd);
  }

  enterTxn(txn: rpcpb.TxnRequest): void {
    for (const compare of txn.compare) this.enterRange(compare);
    for (const { request } of [...txn.success, ...txn.failure]) {
      if (request.case === "requestPut") request.value.key = this.key(request.value.key);
      else if (request.case === "requestTxn") this.enterTxn(request.value);
      else if (request.case !== undefined) this.enterRange(request.value);
    }
  }

  leaveKeys(kvs: readonly (mvccpb.KeyValue | undefined)[]): void {
    for (const kv of kvs) if (kv !== undefined) kv.key = this.without(kv.key);
  }

  leaveTxn(txn: rpcpb.TxnResponse): void {
    for (const { response } of txn.responses) {
      if (response.case === "responseRange") this.leaveKeys(response.value.kvs);
      else if (response.case === "responsePut") this.leaveKeys([response.value.prevKv]);
      else if (response.case === "responseDeleteRange") this.leaveKeys(response.value.prevKvs);
      else if (response.case === "responseTxn") this.leaveTxn(response.value);
    }
  }

  /** Returns those of a lease's keys that are inside the namespace, without the prefix. */
  leaveLeaseKeys(keys: readonly Uint8Array[]): Uint8Array[] {
    const { prefix } = this;
    const isInside = (key: Uint8Array): boolean =>
      key.length >= prefix.length && prefix.every((byte, i) => key[i] === byte);
    return keys.filter(isInside).map((key) => this.without(key));
  }

  without(key: Uint8Array): Uint8Array {
    return key.subarray(this.prefix.length);
  }
}
