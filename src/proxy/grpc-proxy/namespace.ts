// Implements the gRPC proxy's --namespace: callers see only the keys that start with a prefix, and see them
// without it. The `enter` methods add the prefix to a request's keys, and the `leave` methods remove it from
// a response's.

import { equalBytes, OPEN_END, prefixEnd } from "#base";
import type { mvccpb, rpcpb } from "#proto";

export class Namespace {
  private readonly prefix: Uint8Array;

  constructor(prefix: string) {
    this.prefix = Buffer.from(prefix);
  }

  get isEmpty(): boolean {
    return this.prefix.length === 0;
  }

  /** An empty key stays empty, so that the cluster rejects it. */
  enterKey(request: { key: Uint8Array }): void {
    if (request.key.length > 0) request.key = Buffer.concat([this.prefix, request.key]);
  }

  /** An open-ended range is limited to the end of the namespace. */
  enterRange(range: Pick<rpcpb.RangeRequest, "key" | "rangeEnd">): void {
    this.enterKey(range);
    if (equalBytes(range.rangeEnd, OPEN_END)) range.rangeEnd = prefixEnd(this.prefix);
    else if (range.rangeEnd.length > 0) range.rangeEnd = Buffer.concat([this.prefix, range.rangeEnd]);
  }

  enterTxn(txn: rpcpb.TxnRequest): void {
    for (const compare of txn.compare) this.enterRange(compare);
    for (const { request } of [...txn.success, ...txn.failure]) {
      if (request.case === "requestPut") this.enterKey(request.value);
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

  /** Omits those of a lease's keys that are outside the namespace. */
  leaveLease(lease: rpcpb.LeaseTimeToLiveResponse): void {
    const inside = lease.keys.filter((key) => equalBytes(key.subarray(0, this.prefix.length), this.prefix));
    lease.keys = inside.map((key) => this.without(key));
  }

  without(key: Uint8Array): Uint8Array {
    return key.subarray(this.prefix.length);
  }
}
