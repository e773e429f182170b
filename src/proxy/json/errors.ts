// Converts a gRPC status to the JSON gateway's error response: an HTTP status code and a JSON body.

import type { StatusCode } from "#proto";
import { CallStatus, RpcStatusError } from "#rpc";

/** Indexed by gRPC status code. */
const HTTP_STATUS = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

export function httpStatusOf(status: CallStatus): number {
  return HTTP_STATUS[status.code] ?? 500;
}

/** Returns the JSON body of an error response. */
export function errorJson({ code, message }: CallStatus): string {
  return JSON.stringify({ code, message });
}

/** Returns the status of a failed request. Any other error is a bug, and is rethrown. */
export function statusOf(error: unknown): CallStatus {
  if (error instanceof RpcStatusError) return error.status;
  throw error;
}

export function failure(code: StatusCode, message: string): RpcStatusError {
  return new RpcStatusError(new CallStatus(code, message));
}
