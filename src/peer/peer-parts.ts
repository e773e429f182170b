// The dependencies that the connections to all other members share: this member's identity, the HTTP client,
// the clock, the loggers and the stream timeouts. The type has its own file to avoid an import cycle.

import type { Clock, LimitedLog, Logger } from "#base";
import type { PeerHttpClient } from "./http-client.js";
import type { Identity } from "./identity.js";
import type { PeerHost } from "./ports.js";

/** The local member's dependencies and settings that all `Peer` objects share. */
export interface PeerParts {
  readonly identity: Identity;
  readonly client: PeerHttpClient;
  readonly host: PeerHost;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Logs rejected messages. It is rate limited, because any process can send them. */
  readonly rejections: LimitedLog;
  /**
   * How long a stream may go without receiving, or without being able to send, before it is considered
   * broken.
   */
  readonly silence: { readonly readMs: number; readonly writeMs: number };
}
