// Classifies failed calls by what they reveal about the member: it has no leader, it timed out, it requires
// authentication, and so on. The probes (link.ts) and the retry loop (caller.ts) decide on this basis.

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

/** The member aborted a read because the leader changed. */
export function isLeaderNew({ detail }: CallFailure): boolean {
  return detail === ErrLeaderChanged.message;
}

/** The member requires an authenticated user for the call, which says nothing about its health. */
export function requiresUser({ code, detail }: CallFailure): boolean {
  return (
    code === StatusCode.Unauthenticated ||
    code === StatusCode.PermissionDenied ||
    detail === ErrUserEmpty.message
  );
}

/** The member has rejected a watcher or a lease, because of a cap on this client or for lack of memory. */
export function isAtLimit({ code, detail }: CallFailure): boolean {
  return code === StatusCode.ResourceExhausted && detail.includes(" holds too much ");
}

/** A connection attempt timed out. */
export function isSlow({ detail }: CallFailure): boolean {
  return /deadline exceeded|timeout/.test(detail);
}

/** The call exceeded either the member's request timeout or the caller's deadline. */
export function isTimeout(failure: CallFailure): boolean {
  return TIMEOUTS.has(failure.detail) || isDeadline(failure);
}

/**
 * The caller's deadline has passed. If the server notices that first, it either returns this status or, in
 * Go, resets the stream.
 */
export function isDeadline({ code, detail }: CallFailure): boolean {
  if (code === StatusCode.DeadlineExceeded) return detail === "context deadline exceeded";
  return code === StatusCode.Canceled && detail.startsWith("stream terminated by RST_STREAM");
}
