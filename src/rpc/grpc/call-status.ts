// The final gRPC status of a call as the client sees it, the error that carries it, and the mapping from
// HTTP/2 stream resets to statuses.

import { StatusCode } from "#proto";
import { ErrorCode, errorName } from "../http2/protocol.js";

export class CallStatus {
  constructor(
    readonly code: StatusCode,
    readonly message: string,
    /** True if no handler has run, so that the call is safe to retry. */
    readonly unprocessed = false,
  ) {}
}

/** The error of a failed call. `message` is the server's message, without any prefix. */
export class RpcStatusError extends Error {
  override readonly name = "RpcStatusError";

  /** @param cause the socket's error, if the connection could not be established */
  constructor(
    readonly status: CallStatus,
    cause?: Error,
  ) {
    super(status.message, cause === undefined ? undefined : { cause });
  }

  get code(): StatusCode {
    return this.status.code;
  }
}

/** Creates the error for a server that could not be reached, and therefore has not processed the call. */
export function unavailable(text: string, cause?: Error): RpcStatusError {
  return new RpcStatusError(new CallStatus(StatusCode.Unavailable, text, true), cause);
}

/** Maps the error code of an RST_STREAM to a status (gRPC over HTTP/2, "Errors"). */
export function statusOfReset(errorCode: number): CallStatus {
  const text = `stream terminated by RST_STREAM with error code: ${errorName(errorCode)}`;
  switch (errorCode) {
    case ErrorCode.RefusedStream:
      return new CallStatus(StatusCode.Unavailable, text, true);
    case ErrorCode.Cancel:
      return new CallStatus(StatusCode.Canceled, text);
    case ErrorCode.EnhanceYourCalm:
    case ErrorCode.FlowControlError:
      return new CallStatus(StatusCode.ResourceExhausted, text);
    case ErrorCode.InadequateSecurity:
      return new CallStatus(StatusCode.PermissionDenied, text);
    default:
      return new CallStatus(StatusCode.Internal, text);
  }
}
