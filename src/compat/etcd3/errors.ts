// The error classes of the npm package etcd3, and the conversion of our client's errors to them. There is one
// class per gRPC status, and one for each etcd error that applications commonly handle.

import { type EtcdError as ClientError, StatusCode, WatchCanceledError } from "#client";
import { STATUS_NAMES } from "#proto";

/** Marks errors that are transient, so that a retry may succeed. */
export const RecoverableError: unique symbol = Symbol("RecoverableError");
export const isRecoverableError = (error: Error): boolean => RecoverableError in error;

export class ClientRuntimeError extends Error {}
export class ClientClosedError extends ClientRuntimeError {
  constructor(namespace: string) {
    super(`${namespace}: the client is closed`);
  }
}

export class GRPCGenericError extends Error {}
/** The base class of the errors for which a retry may succeed. */
class Transient extends GRPCGenericError {
  readonly [RecoverableError] = true;
}
export class GRPCProtocolError extends GRPCGenericError {}
export class GRPCInternalError extends Transient {}
export class GRPCCancelledError extends Transient {}
export class GRPCUnknownError extends Transient {}
export class GRPCInvalidArgumentError extends GRPCGenericError {}
export class GRPCDeadlineExceededError extends Transient {}
export class GRPCNotFoundError extends GRPCGenericError {}
export class GRPCAlreadyExistsError extends GRPCGenericError {}
export class GRPCResourceExhastedError extends Transient {}
export class GRPCFailedPreconditionError extends GRPCGenericError {}
export class GRPCAbortedError extends Transient {}
export class GRPCNotImplementedError extends GRPCGenericError {}
export class GRPCOutOfRangeError extends GRPCGenericError {}
export class GRPCDataLossError extends GRPCGenericError {}
export class GRPCUnavailableError extends Transient {}
export class GRPCUnauthenticatedError extends GRPCGenericError {}

export class EtcdError extends Error {}
export class EtcdLeaseInvalidError extends Error {
  constructor(leaseID: string) {
    super(`lease ${leaseID} has expired or was revoked`);
  }
}
export class EtcdRoleExistsError extends Error {}
export class EtcdUserExistsError extends Error {}
export class EtcdRoleNotGrantedError extends Error {}
export class EtcdRoleNotFoundError extends Error {}
export class EtcdUserNotFoundError extends Error {}
export class EtcdLockFailedError extends Error {}
export class EtcdAuthenticationFailedError extends Error {}
export class EtcdInvalidAuthTokenError extends Error {}
export class EtcdPermissionDeniedError extends Error {}
export class EtcdWatchStreamEnded extends Error {
  constructor() {
    super("the watch stream ended");
  }
}
export class NotCampaigningError extends Error {}
export class STMConflictError extends Error {
  constructor() {
    super("other writes came between in every attempt of the transaction");
  }
}

type ErrorClass = new (message: string) => Error;

const REJECTIONS: readonly (readonly [text: string, type: ErrorClass])[] = [
  ["role name already exists", EtcdRoleExistsError],
  ["user name already exists", EtcdUserExistsError],
  ["role is not granted to the user", EtcdRoleNotGrantedError],
  ["role name not found", EtcdRoleNotFoundError],
  ["user name not found", EtcdUserNotFoundError],
  ["authentication failed, invalid user ID or password", EtcdAuthenticationFailedError],
  ["invalid auth token", EtcdInvalidAuthTokenError],
  ["permission denied", EtcdPermissionDeniedError],
  ["requested lease not found", EtcdLeaseInvalidError],
];

const BY_STATUS: Readonly<Partial<Record<StatusCode, ErrorClass>>> = {
  [StatusCode.Canceled]: GRPCCancelledError,
  [StatusCode.Unknown]: GRPCUnknownError,
  [StatusCode.InvalidArgument]: GRPCInvalidArgumentError,
  [StatusCode.DeadlineExceeded]: GRPCDeadlineExceededError,
  [StatusCode.NotFound]: GRPCNotFoundError,
  [StatusCode.AlreadyExists]: GRPCAlreadyExistsError,
  [StatusCode.PermissionDenied]: EtcdPermissionDeniedError,
  [StatusCode.ResourceExhausted]: GRPCResourceExhastedError,
  [StatusCode.FailedPrecondition]: GRPCFailedPreconditionError,
  [StatusCode.Aborted]: GRPCAbortedError,
  [StatusCode.OutOfRange]: GRPCOutOfRangeError,
  [StatusCode.Unimplemented]: GRPCNotImplementedError,
  [StatusCode.Internal]: GRPCInternalError,
  [StatusCode.Unavailable]: GRPCUnavailableError,
  [StatusCode.DataLoss]: GRPCDataLossError,
  [StatusCode.Unauthenticated]: GRPCUnauthenticatedError,
};

/** Returns the etcd3 error for an etcd error message. */
export function castGrpcErrorMessage(message: string): Error {
  const Rejection = REJECTIONS.find(([text]) => message.includes(text))?.[1] ?? EtcdError;
  return Object.assign(new Rejection(message), { message });
}

/**
 * Converts an error from our client to its etcd3 class, with the original as its `cause`. Other errors are
 * returned unchanged.
 */
export function castGrpcError(error: Error): Error {
  const { code } = error as Partial<ClientError>;
  if (typeof code !== "number" || BY_STATUS[code] === undefined) return error;
  const name = STATUS_NAMES[code].replace(/(?<=[a-z])(?=[A-Z])/g, "_").toUpperCase();
  const message = `${code} ${name}: ${error.message}`;
  const Other = error instanceof WatchCanceledError ? EtcdError : BY_STATUS[code];
  const Rejection = REJECTIONS.find(([text]) => message.includes(text))?.[1] ?? Other;
  return Object.assign(new Rejection(message), { cause: error, message });
}
