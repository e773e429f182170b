// The error type for the expected failures of offline operations, such as a corrupt snapshot or a data
// directory that is not empty.

/** An offline operation cannot be done; the message is etcd's where etcd has one. */
export class OfflineError extends Error {
  /** The name of the error's class. */
  override readonly name = "OfflineError";
}

/** A snapshot does not match the SHA-256 at its end. The message is etcd's, which lists both hashes. */
export class HashMismatchError extends OfflineError {}
