// Probes a peer periodically to measure the round-trip time and to read its clock. It logs a warning if the peer
// does not respond or its clock has drifted from ours. The safety of Raft does not depend on the results.

import { type Clock, utf8Text } from "#base";
import { POST_MS_MAX } from "./limits.js";
import type { PeerParts } from "./peer-parts.js";
import type { PeerUrls } from "./peer-urls.js";
import type { PeerStatistics } from "./statistics.js";

/** One warning is logged per this many failed probes, which is about every 30 s. */
const FAILURES_PER_WARNING = 9;
/**
 * The distance is the shortest of this many round trips, because handshakes and load lengthen the others. A link
 * that has slowed is therefore noticed after ten seconds.
 */
const ROUND_TRIPS_KEPT = 3;
/** A larger clock drift makes it hard to compare log lines and leases across members. */
const CLOCK_DRIFT_MS_MAX = 1000;

/**
 * Matches if either side does not trust the other's CA, whether it says so in a TLS alert or in a response.
 */
const UNTRUSTED = /unknown (certificate )?authority|bad certificate/;

/** The least and the most that has to be added to `Clock.now` to get a peer's time of day. */
export interface ClockOffset {
  readonly minMs: number;
  readonly maxMs: number;
}

export class Prober {
  clockOffset: ClockOffset | undefined;
  private isRunning = false;
  /** The number of consecutive failed probes. */
  private failures = 0;
  private readonly roundTripsMs: number[] = [];

  constructor(
    private readonly urls: PeerUrls,
    private readonly parts: Pick<PeerParts, "client" | "clock" | "logger">,
    private readonly statistics: PeerStatistics,
    private readonly onDistance: (distanceMs: number) => void,
  ) {}

  /** Measures one round trip, unless the previous probe is still in flight. */
  async probe(): Promise<void> {
    const url = this.urls.current;
    if (url === undefined || this.isRunning) return;
    this.isRunning = true;
    const began = this.parts.clock.now();
    const request = { method: "GET", path: "/raft/probing", silenceMs: POST_MS_MAX } as const;
    const response = await this.parts.client.exchange(url, request, new Uint8Array(0));
    this.isRunning = false;
    this.statistics.hasCertificateMismatch = response.status !== 200 && UNTRUSTED.test(response.text);
    if (response.status !== 200) return this.onFailure(url, response.text);
    this.failures = 0;
    const roundTripMs = this.parts.clock.now() - began;
    this.statistics.roundTripSeconds.observe(roundTripMs / 1000);
    if (this.roundTripsMs.push(roundTripMs) > ROUND_TRIPS_KEPT) this.roundTripsMs.shift();
    this.onDistance(Math.min(...this.roundTripsMs));
    this.checkClock(url, utf8Text(response.body), roundTripMs);
  }

  private onFailure(url: string, error: string): void {
    if (this.failures++ % FAILURES_PER_WARNING !== 0) return;
    this.parts.logger.warn("prober detected unhealthy status", { "remote-peer": url, error });
  }

  private checkClock(url: string, text: string, roundTripMs: number): void {
    const theirs = Date.parse(/"Now":"([^"]+)"/.exec(text)?.[1] ?? "");
    if (Number.isNaN(theirs)) return;
    const minMs = theirs - this.parts.clock.now();
    this.clockOffset = { minMs, maxMs: minMs + roundTripMs };
    // The peer could have read its clock at any point of the round trip, so allow half of it in either
    // direction.
    const halfMs = roundTripMs / 2;
    const driftMs = Math.abs(this.parts.clock.wallTime() - halfMs - theirs) - halfMs;
    if (driftMs <= CLOCK_DRIFT_MS_MAX) return;
    this.parts.logger.warn("prober found high clock drift", {
      "remote-peer": url,
      "clock-drift": `${driftMs} ms`,
    });
  }
}

/** Returns the response body of `/raft/probing`. */
export function probeResponse(clock: Clock): string {
  return `${JSON.stringify({ OK: true, Now: new Date(clock.wallTime()).toISOString() })}\n`;
}
