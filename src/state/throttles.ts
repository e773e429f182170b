// The limits that `etcdctl throttle` has set. They travel through the log, so every member gets them at the
// same index, and they are stored in the bucket `meta`, so they survive a restart.
//
// A Go member stops at an operation that it does not know. The entry is therefore a request to list the
// alarms, which has no effect there, and the limit is in an extension of its header (proto/raft-request.ts).

import { fromBinary } from "@bufbuild/protobuf";
import { copyBytes, utf8 } from "#base";
import { THROTTLES_MAX, targetOf } from "#fairness";
import { type Backend, clientspb, ErrTooManyThrottles, messageBytes, type RpcError } from "#proto";

const KEY = utf8("etcdTsThrottles");

export class Throttles {
  /**
   * Replaced on every change. May include expired limits: only the next entry removes them, so that all
   * members agree.
   */
  limits: readonly clientspb.Limit[] = [];

  constructor(private readonly backend: Pick<Backend, "get" | "put" | "delete">) {}

  restore(): void {
    const stored = this.backend.get("meta", KEY);
    this.limits = stored === undefined ? [] : fromBinary(clientspb.ThrottlesSchema, copyBytes(stored)).limits;
  }

  /** @param entry an encoded ThrottleEntry */
  apply(entry: Uint8Array): RpcError | undefined {
    const { limit, nowMs } = fromBinary(clientspb.ThrottleEntrySchema, entry);
    if (limit === undefined) return undefined;
    const others = this.limits.filter((one) => targetOf(one) !== targetOf(limit));
    const limits = [...others, limit].filter(({ expiresMs }) => expiresMs > nowMs);
    if (limits.length > THROTTLES_MAX) return ErrTooManyThrottles;
    this.limits = limits;
    if (limits.length === 0) this.backend.delete("meta", KEY);
    else this.backend.put("meta", KEY, messageBytes(clientspb.ThrottlesSchema, { limits }));
    return undefined;
  }
}
