// Errors as callers see them. If the server's text is in etcd's error table, the error is that row, whatever the status code
// says: a few rows travel with another code than their own. Every other error keeps gRPC's form, `rpc error: code = X desc =
// Y`. Deadlines and cancellations that come from the caller have texts of their own. What caused an error is in its message
// too, because a log often shows nothing else.

import { errorText } from "#base";
import {
  ErrNoSpace,
  ErrRequestTooLarge,
  ErrRequestTooManyRequests,
  ErrTooManyOps,
  type ResponseHeader,
  RPC_ERRORS,
  type RpcError,
  STATUS_NAMES,
  StatusCode,
} from "#proto";
import { keyIn } from "./request-key.js";
import type { CallFailure } from "./transport.js";

/** Failures that may pass by themselves. */
const PASSING: ReadonlySet<StatusCode> = new Set([
  StatusCode.Unavailable,
  StatusCode.DeadlineExceeded,
  StatusCode.ResourceExhausted,
  StatusCode.Aborted,
]);

/** A message beyond a limit has the code of a server that has too much to do. It stays too large. */
const TOO_LARGE = /\bmessage (?:after decompression )?larger than max\b/;

const ROWS: ReadonlyMap<string, RpcError> = new Map(RPC_ERRORS.map((row) => [row.message, row]));

/** A call or a watch that failed. */
export class EtcdError extends Error {
  override readonly name: string = "EtcdError";
  /** The row of etcd's error table with the server's text. Compare by identity: `error.row === ErrCompacted`. */
  readonly row: RpcError | undefined;
  /** The message in etcd's words, without the cause. */
  readonly text: string;
  /** The method of the call that failed, as `/etcdserverpb.KV/Put`. Absent when no single call has failed. */
  declare readonly method?: string;
  /** The endpoint that the call was sent to; absent when there was none. */
  declare readonly endpoint?: string;
  /** The key of the call, as text; of a transaction the first one. */
  declare readonly key?: string;

  constructor(
    /** gRPC status code: the row's if there is a row, otherwise as received. */
    readonly code: StatusCode,
    message: string,
    row?: RpcError,
    /** The status as it arrived: `rpc error: code = X desc = Y`. */
    readonly status = statusText(code, message),
    cause?: unknown,
  ) {
    super(withCause(message, cause), cause === undefined ? undefined : { cause });
    this.row = row;
    this.text = message;
  }

  /** Whether the same call may succeed later: no member was reached, had a leader, or had time. A write may have happened nevertheless. */
  get retryable(): boolean {
    if (!PASSING.has(this.code)) return this.row === ErrRequestTooManyRequests;
    return this.row !== ErrNoSpace && !TOO_LARGE.test(this.text);
  }
}

/** Whether a request or its response exceeds a size limit of the client or the server. */
export function isTooLarge(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return false;
  return error.row === ErrRequestTooLarge || error.row === ErrTooManyOps || TOO_LARGE.test(error.text);
}

function withCause(message: string, cause: unknown): string {
  // That is the reason of a signal that was aborted without one.
  if (cause === undefined || errorText(cause) === "This operation was aborted") return message;
  return `${message}: ${errorText(cause).replace(/^etcdclient: /, "")}`;
}

/** No endpoint could be reached, or none could serve. */
export class UnreachableError extends EtcdError {
  constructor(
    text: string,
    /** Waiting does not help: an endpoint or a certificate of the client is wrong. */
    private readonly isLasting: boolean,
    /** The client has been connected before, or an endpoint is only slow: this is an outage, no wrong endpoint. */
    readonly isOutage: boolean,
  ) {
    super(StatusCode.Unavailable, text);
  }

  override get retryable(): boolean {
    return !this.isLasting;
  }
}

/** A call whose `signal` was aborted. As with `fetch`, its name is that of the reason for signals of `AbortSignal.timeout`. */
class AbortedError extends EtcdError {
  override readonly name: string;

  constructor({ reason }: AbortSignal, waitedFor: string | undefined) {
    super(StatusCode.Canceled, "context canceled", undefined, undefined, reason);
    this.name = reason instanceof Error && reason.name === "TimeoutError" ? "TimeoutError" : "AbortError";
    if (waitedFor !== undefined) this.message += `; ${waitedFor.replace(/^etcdclient: /, "")}`;
  }
}

/** A watch that the server ended. */
export class WatchCanceledError extends EtcdError {
  override readonly name = "WatchCanceledError";
  /** Header of the server's last response; undefined when the server refused to create the watch. */
  readonly header: ResponseHeader | undefined;

  constructor(
    code: StatusCode,
    message: string,
    /** Revision to go on from when the history was compacted, or the cluster has older data than before (row ErrFutureRev); otherwise 0. */
    readonly compactRevision: number,
    row?: RpcError,
    header?: ResponseHeader,
  ) {
    super(code, message, row);
    this.header = header;
  }
}

/** gRPC's usual text for a status. */
export function statusText(code: StatusCode, detail: string): string {
  return `rpc error: code = ${STATUS_NAMES[code]} desc = ${detail}`;
}

export function rowOf(message: string): RpcError | undefined {
  return ROWS.get(message);
}

export function errorOf(failure: CallFailure): EtcdError {
  const row = rowOf(failure.detail);
  const status = statusText(failure.code, failure.detail);
  if (row !== undefined) return new EtcdError(row.code, row.message, row, status);
  return new EtcdError(failure.code, status, undefined, status);
}

export function errorOfRow(row: RpcError): EtcdError {
  return new EtcdError(row.code, row.message, row);
}

/** The caller's own deadline passed. `cause` says what the call was waiting for, if that is known. */
export function deadlineExceeded(cause?: Error): EtcdError {
  return new EtcdError(StatusCode.DeadlineExceeded, "context deadline exceeded", undefined, undefined, cause);
}

/**
 * The caller's own signal was aborted, for the reason that it has, or the client was closed.
 * @param waitedFor why the call had not succeeded until then, if that is known
 */
export function canceled(signal?: AbortSignal, waitedFor?: string): EtcdError {
  if (signal?.aborted) return new AbortedError(signal, waitedFor);
  const cause = new Error("the client was closed");
  return new EtcdError(StatusCode.Canceled, "context canceled", undefined, undefined, cause);
}

/** Says in `error` which call has failed. The text stays etcd's: programs compare it. */
export function nameCall(
  error: EtcdError,
  method: string,
  endpoint: string | undefined,
  request: Uint8Array,
): void {
  const key = keyIn(method, request);
  Object.assign(error, { method }, endpoint && { endpoint }, key && { key });
}
