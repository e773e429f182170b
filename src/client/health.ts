// The rule that decides when the client gives up on a connection. It is a pure function of what the client
// has observed, and DESIGN.md explains its steps. link.ts collects the observations, and balancer.ts applies
// the verdicts at each tick of its timer.
//
// Time is counted in those ticks, not read from a clock. If the client's own event loop was blocked, only one
// tick has passed, so the client does not mistake its own pause for a silent member.

/** The number of ticks per `silentAfterMs`. */
export const TICKS_PER_TIMEOUT = 8;
/** The length of a tick when `silentAfterMs` is 0. */
const DEFAULT_TICK_MS = 250;
/** etcd disconnects a client whose pings are less than 5 s apart, so this leaves a margin. */
export const PING_AFTER_MS = 6000;
export const DEAD_AFTER_MS = 10_000;
/** Marks grow further apart in a long upload, so a gap may be this many times as long as an earlier one. */
const GAP_GROWTH = 3;

/** The client options that the rule depends on. */
export interface HealthOptions {
  /** How long a member may be without a response before the client leaves it. 0 means for ever. */
  readonly silentAfterMs: number;
  /** False if the application has set the keepalive options, which then decide when a connection is dead. */
  readonly closesSilent: boolean;
}

/** What the client has observed on one connection. */
export interface Signs {
  /** The ticks for which the client has waited without evidence that the member serves. */
  readonly quietTicks: number;
  /** The ticks for which the client has waited without receiving a single byte. */
  readonly silentTicks: number;
  /** The longest silence, in ticks, after which the current upload went on. */
  readonly uploadGapTicks: number;
  /** An upload may be advancing unseen, so silence is no evidence. */
  readonly isUploadUnseen: boolean;
  /** The member has failed a call or a probe, or the client has already moved away from it. */
  readonly isAvoided: boolean;
  /** The member itself has reported that it cannot serve. */
  readonly isRejecting: boolean;
  /** Something else has failed, and this member has not passed a probe since. */
  readonly isDoubted: boolean;
  /** A lease renewal has waited for a third of its TTL. */
  readonly isOverdue: boolean;
  /** Whether the transport can send pings, and report the bytes that it receives. */
  readonly canPing: boolean;
}

/** Whether the client has other endpoints, and whether any of them is known to serve. */
export type Alternatives = "none" | "failing" | "serving";

export interface Verdict {
  /** Ask the member whether it serves. */
  readonly probes: boolean;
  /** Probe the other members, and send new calls to the first one that passes. */
  readonly leaves: boolean;
  /** Open a second connection to the same address, and send new calls to it if it passes a probe. */
  readonly redials: boolean;
  /** Once the client has left, restart the reads, repeatable writes and streams that are in flight. */
  readonly moves: boolean;
  /** Send an HTTP/2 ping, unless one is unacknowledged. */
  readonly pings: boolean;
  /** Close the connection. Its writes fail with an unknown outcome. */
  readonly closes: boolean;
}

export function tickMsOf({ silentAfterMs }: HealthOptions): number {
  return silentAfterMs === 0 ? DEFAULT_TICK_MS : silentAfterMs / TICKS_PER_TIMEOUT;
}

export function judge(signs: Signs, alternatives: Alternatives, options: HealthOptions): Verdict {
  const { quietTicks, silentTicks, isAvoided, isRejecting, isDoubted, isOverdue, canPing } = signs;
  const { silentAfterMs, closesSilent } = options;
  const detects = silentAfterMs > 0;
  const leaves = isAvoided || (detects && quietTicks >= TICKS_PER_TIMEOUT);
  // Several endpoints that respond but cannot serve are a cluster without a quorum. Redialing would only add load.
  const mayHelp = alternatives === "none" || (alternatives === "failing" && silentTicks >= TICKS_PER_TIMEOUT);
  const silentMs = silentTicks * tickMsOf(options);
  const mayClose = detects && closesSilent && canPing && !signs.isUploadUnseen;
  return {
    probes: isAvoided || isDoubted || (detects && quietTicks >= TICKS_PER_TIMEOUT / 2),
    leaves,
    redials: detects && (leaves || isOverdue) && mayHelp,
    moves: isRejecting || (silentMs >= silentAfterMs / 2 && silentTicks >= GAP_GROWTH * signs.uploadGapTicks),
    pings: mayClose && silentMs >= Math.max(PING_AFTER_MS, 3 * silentAfterMs),
    closes: mayClose && silentMs >= Math.max(DEAD_AFTER_MS, 5 * silentAfterMs),
  };
}
