// The identity of a caller: a user name, and the auth revision at which that user was authenticated. The pair
// is stored in the header of each log entry, so that all members authorize the entry identically. They reject
// it if users, roles or permissions have changed since that revision.

import { EMPTY_BYTES } from "#base";
import { encodeCaller } from "#proto";

export class Identity {
  constructor(
    readonly user: string,
    /** It is 0 only for ANONYMOUS. A signed token (JWT) carries the revision of its login. */
    readonly revision: number,
  ) {}

  /** The identity encoded for the header of a log entry. */
  get caller(): Uint8Array {
    return this.revision === 0 ? EMPTY_BYTES : encodeCaller(this.user, this.revision);
  }
}

/** The identity of a request that has neither a token nor a client certificate that identifies a user. */
export const ANONYMOUS = new Identity("", 0);

/** The name of both the superuser and the role that has all permissions. */
export const ROOT = "root";
