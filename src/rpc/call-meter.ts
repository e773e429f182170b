// Hooks through which the owner of a server measures what each client costs, for fair scheduling and usage
// metrics. The rpc module itself knows only connections and calls, not clients.

/** Receives the costs of one call. Its methods must not throw. */
export interface CallMeter {
  /** A message has arrived on a client-streaming call. */
  onReceived(bytes: number): void;
  onSent(bytes: number): void;
  /** The main thread has spent this long on the call. */
  onWorked(ms: number): void;
}

/** State that the handlers attach to a connection for as long as it is open. */
export interface Attachment {
  onClosed(): void;
}

export interface ConnectionSlot {
  attachment: Attachment | undefined;
}
