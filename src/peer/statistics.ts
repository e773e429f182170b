// The per-peer counters behind the network metrics, in the units that etcd uses. They are read when metrics
// are scraped.

import { exponentialBounds, Histogram } from "#base";

const ROUND_TRIP_BOUNDS = exponentialBounds(0.0001, 2, 16);
const SNAPSHOT_BOUNDS = exponentialBounds(0.1, 2, 10);

/** Counts the database snapshots that are transferred in one direction. */
export class SnapshotCounters {
  inFlight = 0;
  successes = 0;
  failures = 0;
  readonly seconds = new Histogram(SNAPSHOT_BOUNDS);

  /** Records a finished transfer. `seconds` is the time from its first byte to the response. */
  finish(isDelivered: boolean, seconds: number): void {
    this.inFlight--;
    if (isDelivered) {
      this.successes++;
      this.seconds.observe(seconds);
    } else this.failures++;
  }
}

export class PeerStatistics {
  sentBytes = 0;
  receivedBytes = 0;
  /** Messages that were dropped, or whose request failed. */
  sentFailures = 0;
  /** Messages from the peer that were rejected, and streams from it that broke. */
  receivedFailures = 0;
  isActive = false;
  /** The Unix time in milliseconds since which the peer has been inactive, or 0 while it is active. */
  missingSinceMs: number;
  /** A healthy peer has four: two in each direction. */
  openStreams = 0;
  /** The number of times that the peer went from active to inactive. */
  disconnects = 0;
  /** Whether probes of the member fail because one side does not accept the other's certificate. */
  hasCertificateMismatch = false;
  readonly roundTripSeconds = new Histogram(ROUND_TRIP_BOUNDS);
  readonly snapshotsSent = new SnapshotCounters();
  readonly snapshotsReceived = new SnapshotCounters();

  constructor(wallTimeMs: number) {
    this.missingSinceMs = wallTimeMs;
  }
}
