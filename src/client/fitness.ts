// What the failure of a call says about the member that it was sent to.

import {
  ErrDiskBehind,
  ErrLeaderChanged,
  ErrNoLeader,
  ErrStopped,
  ErrTimeout,
  ErrTimeoutDueToConnectionLost,
  ErrTimeoutDueToLeaderFail,
  ErrUserEmpty,
  StatusCode,
} from "#proto";
import type { CallFailure } from "./transport.js";

const TIMEOUTS: ReadonlySet<string> = new Set(
  [ErrTimeout, ErrTimeoutDueToConnectionLost, ErrTimeoutDueToLeaderFail].map(({ message }) => message),
);

/**
 * The member has rejected the call because it has no leader, or because its disk keeps it from following the
 * leader. It has done nothing, so even a write may be sent to another member.
 */
export function isLeaderless({ detail }: CallFailure): boolean {
  return detail === ErrNoLeader.message || detail === ErrDiskBehind.message;
}

export function cannotServe(failure: CallFailure): boolean {
  return isLeaderless(failure) || failure.detail === ErrStopped.message;
}

/** The member had to give up a read because it has got a new leader. */
export function isLeaderNew({ detail }: CallFailure): boolean {
  return detail === ErrLeaderChanged.message;
}

/** The member answers the question to known users only, whether it can serve or not. */
export function isForUsers({ code, detail }: CallFailure): boolean {
  return (
    code === StatusCode.Unauthenticated ||
    code === StatusCode.PermissionDenied ||
    detail === ErrUserEmpty.message
  );
}

/** An attempt to connect had no answer in time. */
export function isSlow({ detail }: CallFailure): boolean {
  return /deadline exceeded|timeout/.test(detail);
}

/** The member has not managed the call in time: its own, or that of the caller. */
export function isTimeout(failure: CallFailure): boolean {
  return TIMEOUTS.has(failure.detail) || isDeadline(failure);
}

/** The caller's deadline has passed. A server whose clock is first resets the stream (Go), or ends the call with this status. */
export function isDeadline({ code, detail }: CallFailure): boolean {
  if (code === StatusCode.DeadlineExceeded) return detail === "context deadline exceeded";
  return code === StatusCode.Canceled && detail.startsWith("stream terminated by RST_STREAM");
}
