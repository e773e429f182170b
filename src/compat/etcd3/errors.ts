// The error classes of the npm package etcd3, and the conversion of our client's errors to them. There is one
// class per gRPC status, and one for each etcd error that applications commonly handle.

import { recognizeCopies } from "#base";
import { type EtcdError as ClientError, StatusCode, WatchCanceledError } from "#client";
import { STATUS_NAMES } from "#proto";

/** Marks errors that are transient, so that a retry may succeed. */
export const RecoverableError: unique symbol = Symbol.for("etcd-ts.etcd3.RecoverableError");
/** Returns true if the error is transient, so that a retry may succeed. */
export const isRecoverableError = (error: Error): boolean => RecoverableError in error;

/** An error in the client itself, such as an unsupported call. */
export class ClientRuntimeError extends Error {}
/** A call was made after the client had been closed. */
export class ClientClosedError extends ClientRuntimeError {
  constructor(namespace: string) {
    super(`${namespace}: the client is closed`);
  }
}

/** The base class of the errors that stand for a gRPC status. */
export class GRPCGenericError extends Error {}
/** The base class of the errors for which a retry may succeed. */
class Transient extends GRPCGenericError {
  /** Marks the error as transient, for `isRecoverableError`. */
  readonly [RecoverableError] = true;
}
/** A violation of the gRPC protocol. */
export class GRPCProtocolError extends GRPCGenericError {}
/** A call failed with the gRPC status INTERNAL. */
export class GRPCInternalError extends Transient {}
/** A call failed with the gRPC status CANCELLED. */
export class GRPCCancelledError extends Transient {}
/** A call failed with the gRPC status UNKNOWN. */
export class GRPCUnknownError extends Transient {}
/** A call failed with the gRPC status INVALID_ARGUMENT. */
export class GRPCInvalidArgumentError extends GRPCGenericError {}
/** A call failed with the gRPC status DEADLINE_EXCEEDED. */
export class GRPCDeadlineExceededError extends Transient {}
/** A call failed with the gRPC status NOT_FOUND. */
export class GRPCNotFoundError extends GRPCGenericError {}
/** A call failed with the gRPC status ALREADY_EXISTS. */
export class GRPCAlreadyExistsError extends GRPCGenericError {}
/** A call failed with the gRPC status RESOURCE_EXHAUSTED. */
export class GRPCResourceExhastedError extends Transient {}
/** A call failed with the gRPC status FAILED_PRECONDITION. */
export class GRPCFailedPreconditionError extends GRPCGenericError {}
/** A call failed with the gRPC status ABORTED. */
export class GRPCAbortedError extends Transient {}
/** A call failed with the gRPC status UNIMPLEMENTED. */
export class GRPCNotImplementedError extends GRPCGenericError {}
/** A call failed with the gRPC status OUT_OF_RANGE. */
export class GRPCOutOfRangeError extends GRPCGenericError {}
/** A call failed with the gRPC status DATA_LOSS. */
export class GRPCDataLossError extends GRPCGenericError {}
/** A call failed with the gRPC status UNAVAILABLE. */
export class GRPCUnavailableError extends Transient {}
/** A call failed with the gRPC status UNAUTHENTICATED. */
export class GRPCUnauthenticatedError extends GRPCGenericError {}

/** A general error of etcd. It is not the base class of the more specific errors. */
export class EtcdError extends Error {}
/** The lease has expired or was revoked. */
export class EtcdLeaseInvalidError extends Error {
  constructor(leaseID: string) {
    super(`lease ${leaseID} has expired or was revoked`);
  }
}
/** A role with that name already exists. */
export class EtcdRoleExistsError extends Error {}
/** A user with that name already exists. */
export class EtcdUserExistsError extends Error {}
/** The user does not have the role that was to be revoked. */
export class EtcdRoleNotGrantedError extends Error {}
/** No role has that name. */
export class EtcdRoleNotFoundError extends Error {}
/** No user has that name. */
export class EtcdUserNotFoundError extends Error {}
/** Another client holds the lock. */
export class EtcdLockFailedError extends Error {}
/** The user name or the password is wrong. */
export class EtcdAuthenticationFailedError extends Error {}
/** The authentication token is invalid or has expired. */
export class EtcdInvalidAuthTokenError extends Error {}
/** The user lacks the permission for this call. */
export class EtcdPermissionDeniedError extends Error {}
/** The stream that carried a watch has ended. */
export class EtcdWatchStreamEnded extends Error {
  constructor() {
    super("the watch stream ended");
  }
}
/** The candidate is no longer a part of the election. */
export class NotCampaigningError extends Error {}
/** Every attempt of a software transaction conflicted with another write. */
export class STMConflictError extends Error {
  constructor() {
    super("other writes came between in every attempt of the transaction");
  }
}

// biome-ignore format: a list of names
const CLASSES = {
  ClientRuntimeError, ClientClosedError, GRPCGenericError, GRPCProtocolError, GRPCInternalError,
  GRPCCancelledError, GRPCUnknownError, GRPCInvalidArgumentError, GRPCDeadlineExceededError,
  GRPCNotFoundError, GRPCAlreadyExistsError, GRPCResourceExhastedError, GRPCFailedPreconditionError,
  GRPCAbortedError, GRPCNotImplementedError, GRPCOutOfRangeError, GRPCDataLossError, GRPCUnavailableError,
  GRPCUnauthenticatedError, EtcdError, EtcdLeaseInvalidError, EtcdRoleExistsError, EtcdUserExistsError,
  EtcdRoleNotGrantedError, EtcdRoleNotFoundError, EtcdUserNotFoundError, EtcdLockFailedError,
  EtcdAuthenticationFailedError, EtcdInvalidAuthTokenError, EtcdPermissionDeniedError, EtcdWatchStreamEnded,
  NotCampaigningError, STMConflictError,
};
for (const [name, kind] of Object.entries(CLASSES)) recognizeCopies(kind, `etcd3.${name}`);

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
