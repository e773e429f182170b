/** An offline operation cannot be done; the message is etcd's where etcd has one. */
export class OfflineError extends Error {
  override readonly name = "OfflineError";
}
