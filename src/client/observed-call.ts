// Publishes the start and end of every unary call on node:diagnostics_channel, so that applications can add
// tracing and metrics (see examples/tracing.ts). Without subscribers, a call pays only for one check.

import { channel } from "node:diagnostics_channel";
import type { CallMetadata } from "./credentials.js";

/**
 * The message on the channels `etcd-ts:call:start` and `etcd-ts:call`. Both get the same object for one call,
 * so subscribers can use it as a key for their own state.
 */
export interface ObservedCall {
  /** The method, such as `/etcdserverpb.KV/Put`. */
  readonly method: string;
  /**
   * Extra gRPC metadata for the call. Subscribers of `etcd-ts:call:start` may add entries such as
   * `traceparent`.
   */
  readonly metadata: Record<string, string>;
  /** The endpoint of the last attempt. Undefined until the call ends, and if there was none. */
  endpoint: string | undefined;
  /** The duration of the call in milliseconds, including retries. It is 0 until the call ends. */
  ms: number;
  /** The error of a failed call. Undefined if the call succeeded. */
  error: unknown;
}

const started = channel("etcd-ts:call:start");
const ended = channel("etcd-ts:call");

/** Publishes the start of a call. Returns undefined if there are no subscribers. */
export function observe(method: string): Observation | undefined {
  return started.hasSubscribers || ended.hasSubscribers ? new Observation(method) : undefined;
}

class Observation {
  private readonly call: ObservedCall;
  private readonly startedAt = performance.now();

  constructor(method: string) {
    this.call = { method, metadata: {}, endpoint: undefined, ms: 0, error: undefined };
    started.publish(this.call);
  }

  /** Returns `metadata` together with the entries that subscribers have added. */
  extend(metadata: CallMetadata): CallMetadata {
    return { ...metadata, ...this.call.metadata };
  }

  end(endpoint: string | undefined, error?: unknown): void {
    Object.assign(this.call, { endpoint, error, ms: performance.now() - this.startedAt });
    ended.publish(this.call);
  }
}
