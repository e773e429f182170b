// Computes how much client work a member admits at a time (the "window"): enough to keep disks and network
// busy, and no more, because the excess would only queue where nothing can overtake it. The window is derived
// from measurements, as in TCP BBR (Cardwell et al., 2016):
//
//   window = WINDOW_MIN + WINDOW_GAIN * throughput * unloaded latency
//
// The unloaded latency is the lowest one of the last two probe intervals. Under constant load every sample
// would include the queue that the window itself allows, and the window would grow without end. So each
// interval starts with a probe: the window closes for about one round trip. Intervals follow the wall clock,
// so that all members probe together.
//
// A pipeline without a queue does not show its throughput. Until the latency rises, the window therefore assumes
// a usual one, and there is no probe. So a burst between distant members takes one round trip.

import {
  ALONE_FACTOR,
  ALONE_LATENCY_MS,
  ALONE_WINDOW_MIN,
  PROBE_INTERVAL_MS,
  QUANTUM,
  WINDOW_GAIN,
  WINDOW_MAX,
  WINDOW_MIN,
} from "./limits.js";

/**
 * A probe lasts this many times the loaded latency: enough for the pipeline to drain and for one batch to
 * enter alone.
 */
const PROBE_LATENCIES = 1.5;

export class AdaptiveWindow {
  /** There is no light client, so throughput is all that counts (light-clients.ts). */
  isAlone = false;
  private sharedSize = WINDOW_MIN;
  private aloneMin = ALONE_WINDOW_MIN;
  private interval = Number.NaN;
  private lowestMs = Number.POSITIVE_INFINITY;
  private lowestBeforeMs = Number.POSITIVE_INFINITY;
  private isProbing = false;
  private probeEndMs = Number.NEGATIVE_INFINITY;
  /** The mean latency of the last round. A round ends when a whole window has been completed. */
  loadedMs = 0;
  /** When the latency last showed a queue, and the least window while it shows none. */
  private queuedMs = Number.NEGATIVE_INFINITY;
  private idleSize = 0;
  private roundCost = 0;
  private roundCostMs = 0;
  private roundPeak = 0;

  /** @param wallOffsetMs the wall clock minus the clock whose times the methods get */
  constructor(
    private readonly wallOffsetMs: number,
    private readonly maximum = WINDOW_MAX,
  ) {}

  /** The cost that may be in flight, outside of probes. */
  get size(): number {
    return Math.min(this.maximum, Math.max(this.measuredSize, this.idleSize));
  }

  private get measuredSize(): number {
    const { aloneMin, isAlone, sharedSize } = this;
    return Math.min(this.maximum, isAlone ? Math.max(aloneMin, ALONE_FACTOR * sharedSize) : sharedSize);
  }

  /** The cost that may be in flight now. */
  get limit(): number {
    return this.isProbing ? Math.min(QUANTUM, this.size) : this.size;
  }

  private get unloadedMs(): number {
    return Math.min(this.lowestMs, this.lowestBeforeMs);
  }

  /** Ends the probe when its time is over. */
  advance(nowMs: number): void {
    this.isProbing = nowMs < this.probeEndMs;
  }

  /**
   * Records completed work.
   * @param inFlight the cost in flight, including this work
   */
  observe(cost: number, latencyMs: number, inFlight: number, nowMs: number): void {
    this.followQueue(latencyMs, inFlight >= WINDOW_MIN, nowMs);
    const interval = Math.floor((nowMs + this.wallOffsetMs) / PROBE_INTERVAL_MS);
    if (interval !== this.interval) this.beginInterval(interval, nowMs);
    // A client alone has a deep pipeline, and so a long probe. It ends with the first sample of a drained
    // pipeline.
    if (this.isAlone && latencyMs < this.loadedMs / ALONE_FACTOR) this.probeEndMs = nowMs;
    if (latencyMs < this.lowestMs) this.lowestMs = latencyMs;
    this.advance(nowMs);
    if (inFlight > this.roundPeak) this.roundPeak = inFlight;
    this.roundCost += cost;
    this.roundCostMs += cost * latencyMs;
    if (this.roundCost >= this.measuredSize) this.endRound();
  }

  /** Only the latency of a pipeline that is not busy shows the distance, and not the time of a transfer. */
  private followQueue(latencyMs: number, isBusy: boolean, nowMs: number): void {
    const distanceMs = Math.min(latencyMs, this.unloadedMs, ALONE_LATENCY_MS);
    if (isBusy && latencyMs > WINDOW_GAIN * distanceMs) this.queuedMs = nowMs;
    if (nowMs - this.queuedMs < PROBE_INTERVAL_MS) this.idleSize = 0;
    else if (!isBusy) this.idleSize = WINDOW_MIN + (ALONE_WINDOW_MIN * distanceMs) / ALONE_LATENCY_MS;
  }

  private beginInterval(interval: number, nowMs: number): void {
    this.interval = interval;
    this.lowestBeforeMs = this.lowestMs;
    this.lowestMs = Number.POSITIVE_INFINITY;
    if (this.idleSize === 0) this.probeEndMs = nowMs + PROBE_LATENCIES * this.loadedMs;
  }

  /** By Little's law, the throughput is the cost in flight divided by its latency. */
  private endRound(): void {
    this.loadedMs = this.roundCostMs / this.roundCost;
    const { unloadedMs } = this;
    const unloadedShare = unloadedMs < this.loadedMs ? unloadedMs / this.loadedMs : 1;
    this.sharedSize = WINDOW_MIN + WINDOW_GAIN * this.roundPeak * unloadedShare;
    this.aloneMin = Math.min(ALONE_WINDOW_MIN, (this.roundPeak * ALONE_LATENCY_MS) / this.loadedMs);
    this.roundCost = 0;
    this.roundCostMs = 0;
    this.roundPeak = 0;
  }
}
