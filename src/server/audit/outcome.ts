// Decides how the status of a call appears in the audit log. A status message can quote the request, so only
// the constant messages of the error table are logged. Any other is replaced by the name of its gRPC code.

import {
  ErrAuthFailed,
  ErrAuthOldRevision,
  ErrDiskBehind,
  ErrInvalidAuthToken,
  ErrLeaderTransferTooLong,
  ErrNoLeader,
  ErrNoPasswordUser,
  ErrPermissionDenied,
  ErrProposalDropped,
  ErrUnhealthy,
  RPC_ERRORS,
  type RpcError,
  STATUS_NAMES,
  StatusCode,
} from "#proto";

export type Status = Pick<RpcError, "code" | "message">;

/** "denied" and "failed" mean that the request had no effect. After "unknown", it may have had one. */
export type AuditOutcome = "ok" | "denied" | "failed" | "unknown";

const messagesOf = (errors: readonly RpcError[]): ReadonlySet<string> =>
  new Set(errors.map(({ message }) => message));

const DENIALS = messagesOf([
  ErrPermissionDenied,
  ErrInvalidAuthToken,
  ErrAuthOldRevision,
  ErrAuthFailed,
  ErrNoPasswordUser,
]);
/** These have the code Unavailable, but are only returned for a request that was not proposed. */
const NOT_PROPOSED = messagesOf([ErrNoLeader, ErrDiskBehind, ErrUnhealthy]);
const CONSTANT = messagesOf([
  ...RPC_ERRORS,
  ErrDiskBehind,
  ErrLeaderTransferTooLong,
  ErrNoPasswordUser,
  ErrProposalDropped,
]);

export function outcomeOf(status: Status | undefined): AuditOutcome {
  if (status === undefined) return "ok";
  const { code, message } = status;
  if (DENIALS.has(message)) return "denied";
  if (code === StatusCode.Canceled || code === StatusCode.DeadlineExceeded) return "unknown";
  if (code === StatusCode.Unavailable) return NOT_PROPOSED.has(message) ? "failed" : "unknown";
  // The transport's messages are about a request that could not be decoded. Others are about a defect.
  if (code === StatusCode.Internal) return message.startsWith("grpc: ") ? "failed" : "unknown";
  return message === ErrLeaderTransferTooLong.message ? "unknown" : "failed";
}

export function errorOf({ code, message }: Status): string {
  return CONSTANT.has(message) ? message : STATUS_NAMES[code];
}
