// The interface for auth token providers. A client receives a token in exchange for its password, and sends
// it with each request. All members must be configured with the same token type (--auth-token). Tokens are
// not part of the replicated state: a member that crashes loses its simple tokens, and its clients have to
// log in again.

import { ErrAuthFailed, type RpcError } from "#proto";
import type { Identity } from "./identity.js";

/**
 * A login as it is applied from the log. The member that the client contacted has already verified the
 * password.
 */
export interface Login {
  readonly user: string;
  /** The auth revision when this entry is applied. */
  readonly revision: number;
  /** The result of `prefix` on the member that the client contacted. */
  readonly prefix: string;
  /** The index of the log entry, which makes the token unique. */
  readonly index: number;
  /**
   * True if the client is waiting on this member. The others need not create a token that they would not
   * store.
   */
  readonly isAsked: boolean;
}

/** One type of token. The optional methods are for tokens that members store. */
export interface TokenProvider {
  /** Generates the part of a token that is replicated in the login's log entry. */
  prefix?(): string;
  /** Called on every member for each login. Returns the token or an error. */
  issue(login: Login, nowMs: number): string | RpcError;
  /**
   * Returns the token's identity, or undefined if the token is invalid or has expired.
   * @param revision this member's current auth revision
   * @param nowMs the time on the same monotonic clock as for `issue`
   */
  identify(token: string, revision: number, nowMs: number): Identity | undefined;
  /**
   * Returns the index of the log entry that issued the token, or 0 if the token does not contain one. A
   * member cannot validate the token until it has applied that entry.
   */
  issuedAt?(token: string): number;
  /** Invalidates a user's tokens, because the password was changed or the user was deleted. */
  forgetUser?(user: string): void;
  /** Invalidates all tokens, because authentication was disabled or the state was reloaded. */
  clear?(): void;
  /** Exports the tokens that exist only in this member's memory, so that they can survive a restart. */
  save?(nowMs: number): KeptToken[];
  /** Imports saved tokens. `savedMs` is when they were saved, on the clock that `nowMs` uses. */
  restore?(tokens: readonly KeptToken[], savedMs: number): void;
}

/** A token that is saved across a graceful restart. */
export interface KeptToken {
  readonly token: string;
  readonly user: string;
  /** The time since the token was last used. */
  readonly idleMs: number;
}

/** The provider for a member without tokens, where only client certificates identify users. */
export const NO_TOKENS: TokenProvider = { issue: () => ErrAuthFailed, identify: () => undefined };
