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
/** A larger request may be crossing a slow link although nothing comes back. At 64 kbit/s, this takes 8 s. */
export const SMALL_REQUEST_BYTES = 64 * 1024;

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
  /** The member has failed a call or a probe, or the client has already moved away from it. */
  readonly isAvoided: boolean;
  /** A lease renewal has waited for a third of its TTL, or the stream of a view does not respond. */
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
  /** Send an HTTP/2 ping, unless one is unacknowledged. */
  readonly pings: boolean;
  /** Stop using the connection, and fail its small writes that have no timeout. */
  readonly abandons: boolean;
}

export function tickMsOf({ silentAfterMs }: HealthOptions): number {
  return silentAfterMs === 0 ? DEFAULT_TICK_MS : silentAfterMs / TICKS_PER_TIMEOUT;
}

export function judge(signs: Signs, alternatives: Alternatives, options: HealthOptions): Verdict {
  const { quietTicks, silentTicks, isAvoided, isOverdue, canPing } = signs;
  const { silentAfterMs, closesSilent } = options;
  const detects = silentAfterMs > 0;
  const leaves = isAvoided || (detects && quietTicks >= TICKS_PER_TIMEOUT);
  // Several endpoints that respond but cannot serve are a cluster without a quorum. Redialing would only add load.
  const mayHelp = alternatives === "none" || (alternatives === "failing" && silentTicks >= TICKS_PER_TIMEOUT);
  const silentMs = silentTicks * tickMsOf(options);
  const mayAbandon = detects && closesSilent && canPing;
  return {
    probes: isAvoided || (detects && quietTicks >= TICKS_PER_TIMEOUT / 2),
    leaves,
    redials: detects && (leaves || isOverdue) && mayHelp,
    pings: mayAbandon && silentMs >= Math.max(PING_AFTER_MS, 3 * silentAfterMs),
    abandons: mayAbandon && silentMs >= Math.max(DEAD_AFTER_MS, 5 * silentAfterMs),
  };
}

/**
 * Returns the ticks of silence after which a call or stream is sent again, once the client has left its
 * connection. They double each time, so that a transfer on a slow link is eventually left alone.
 * @param pauseTicks how long the arriving response has paused before, as TLS records do on a slow link
 */
export function patienceOf(resends: number, pauseTicks: number, { silentAfterMs }: HealthOptions): number {
  return silentAfterMs === 0 ? 0 : Math.max(TICKS_PER_TIMEOUT / 2, 4 * pauseTicks) * 2 ** resends;
}
