// The client's properties, read from the headers of a call. Calls with equal headers share one `Metadata`, so it is worked out once and kept
// in its slot.

import type { Waiter } from "#replica";
import type { Metadata } from "#rpc";
import type { Caller, Unauthorized } from "./call.js";

const HAS_LEADER = "hasleader";
const CLIENT_API_VERSION = "client-api-version";
/** Names of the token: etcd's own, and that of HTTP, which comes as `Bearer TOKEN`. */
const TOKENS = ["token", "authorization"];

export const UNKNOWN_VERSION = "unknown";

export class ClientMetadata {
  /** The client wants no answer from a member without a leader. */
  readonly requiresLeader: boolean;
  /** Undefined if there is none; "" is one, and not valid. */
  readonly token: string | undefined;
  /** Index of the log entry that issued the token, 0 if it does not say; -1 before it is read from the token. */
  tokenIndex = -1;
  readonly version: string;

  constructor(metadata: Pick<Metadata, "get">) {
    this.requiresLeader = metadata.get(HAS_LEADER) === "true";
    this.token = metadata.get(TOKENS[0]) ?? metadata.get(TOKENS[1]);
    this.version = metadata.get(CLIENT_API_VERSION) ?? UNKNOWN_VERSION;
  }
}

/** Stands for a caller within the process, who sends none. */
const NO_METADATA = new ClientMetadata({ get: () => undefined });

export function metadataOf({ metadata }: Caller): ClientMetadata {
  if (metadata === undefined) return NO_METADATA;
  if (metadata.derived instanceof ClientMetadata) return metadata.derived;
  const found = new ClientMetadata(metadata);
  metadata.derived = found;
  return found;
}

/** Makes a proposal wait for a leader only as long as its client wants to. */
export function bindToCall(waiter: Waiter, call: Unauthorized<unknown>): void {
  waiter.call = call;
  waiter.requiresLeader = metadataOf(call).requiresLeader;
}
