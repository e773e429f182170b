// The error for a WAL that is missing or corrupt. Starting anyway would let a member forget votes and
// acknowledged entries, so there is no override, only the remedies in the message. Messages begin with etcd's
// wording where etcd has one.

export type WalErrorKind =
  "not-found" | "exists" | "corrupt" | "metadata-conflict" | "snapshot-not-found" | "snapshot-mismatch";

export interface WalErrorPlace {
  readonly file: string;
  /** The byte offset in the file, if one record is at fault. */
  readonly offset?: number;
  readonly cause: string;
}

const REMEDY =
  "the log of this member cannot be trusted: in a cluster remove the member and add it again with an empty data directory, a single member is restored from a snapshot (etcdutl snapshot restore)";

/** Thrown when a log cannot be opened as it is. */
export class WalError extends Error {
  override readonly name = "WalError";

  constructor(
    readonly kind: WalErrorKind,
    what: string,
    readonly place: WalErrorPlace,
  ) {
    const at = place.offset === undefined ? "" : ` at position: ${place.offset}`;
    super(`${what}: in file '${place.file}'${at}: ${place.cause}; ${REMEDY}`);
  }
}
