// The hooks with which the owner of a server accounts for what its clients cost. This module knows no clients, only
// connections and calls.

/** Told what one call costs. Its methods must not throw. */
export interface CallMeter {
  /** A message has arrived on a call that takes a stream. */
  onReceived(bytes: number): void;
  onSent(bytes: number): void;
  /** The main thread has spent this long on the call. */
  onWorked(ms: number): void;
}

/** What the handlers keep for as long as a connection is open. */
export interface Attachment {
  onClosed(): void;
}

export interface ConnectionSlot {
  attachment: Attachment | undefined;
}
