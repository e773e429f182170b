// The gate in front of a FIFO pipeline, such as the Raft log. Nothing overtakes a request that is in there,
// so the limit follows a measured window (window.ts), which keeps the pipeline as short as throughput allows.

import type { Clock } from "#base";
import type { Account } from "./account.js";
import type { Work } from "./backlog.js";
import { Gate } from "./gate.js";
import { LightClientDetector } from "./light-clients.js";
import {
  CLIENT_CREDIT,
  COST_PER_CPU_MS,
  LONG_STALL_FACTOR,
  LONG_WORK_MS,
  PIPELINE_BACKLOG_MAX,
  PIPELINE_BACKLOG_WINDOWS,
  STALL_LATENCIES,
  STALL_RELEASE,
  WINDOW_MAX,
  WINDOW_MIN,
  WINDOW_RESERVE_MIN,
} from "./limits.js";
import { Pacer } from "./pacer.js";
import type { AdaptiveWindow } from "./window.js";

export class PipelineGate extends Gate {
  readonly lightClients = new LightClientDetector();
  /** Whether the backlog has moved since the last tick, and the last tick at which it had or was empty. */
  private hasMoved = false;
  private progressMs = 0;
  /** The last time that work succeeded, or that the backlog was empty. */
  private succeededMs = 0;
  private isPaused = false;
  /** The clients that have asked since the last tick. */
  private readonly active = new Set<string>();
  /** The clients that rest, in the order in which their rests end. */
  private readonly resting: (string | undefined)[] = [];

  /**
   * @param stallMs if the backlog does not move for this long, a part of it enters: see `tick`
   * @param openLimit what may be in flight during a stall. The backlog may hold PIPELINE_BACKLOG_WINDOWS times as much.
   */
  constructor(
    readonly window: AdaptiveWindow,
    private readonly stallMs: number,
    private readonly openLimit = WINDOW_MAX,
  ) {
    super(0, 0, { length: PIPELINE_BACKLOG_MAX, bytes: PIPELINE_BACKLOG_WINDOWS * openLimit });
    this.followWindow();
  }

  override tryEnter(account: Account, cost: number): boolean {
    this.lightClients.note(account, cost, this.inFlight >= WINDOW_MIN);
    this.hasMoved ||= this.backlog.length === 0;
    this.active.add(account.client);
    return super.tryEnter(account, cost);
  }

  /** Like `leave`, for work that has succeeded. The latency of failed work says nothing about the pipeline. */
  succeed(cost: number, enteredMs: number, nowMs: number): void {
    this.succeededMs = nowMs;
    this.window.observe(cost, nowMs - enteredMs, this.inFlight, nowMs);
    this.followWindow();
    this.leave(cost);
  }

  /** To be called before `succeed`. During the rest after long work, the backlog stops at its client. */
  pace({ account, bytes, cost }: Work, workedMs: number, clock: Clock): void {
    // A cheap request that took long has met a pause of the process.
    if (cost - bytes < LONG_WORK_MS * COST_PER_CPU_MS || this.backlog.length === 0) return;
    if (Pacer.of(clock).restsAfter(account, workedMs, () => clock.setNext(this.endRest)))
      this.resting.push(account.client);
  }

  private readonly endRest = (): void => {
    this.resting.shift();
    this.release(this.limit);
  };

  protected override get isNextHeld(): boolean {
    return this.resting.length > 0 && this.resting.includes(this.backlog.peek()?.account.client);
  }

  /**
   * While paused, only light clients enter. For a bottleneck behind the pipeline, which its latency does not
   * show.
   */
  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
    this.followWindow();
    this.release(this.limit);
  }

  /**
   * Lets the backlog enter, up to `openLimit`, because the pipeline has stalled, as during an
   * election. Requests then get their usual timeouts and errors at the usual time.
   */
  open(): void {
    this.release(this.openLimit);
  }

  /**
   * To be called a few times per second. At first a stall admits only a little, because a full pipeline on a
   * slow disk would look like the next stall.
   */
  tick(nowMs: number): void {
    this.lightClients.tick(nowMs, this.inFlight >= WINDOW_MIN || this.backlog.length > 0);
    this.window.advance(nowMs);
    this.window.isAlone = this.lightClients.isAlone;
    this.followWindow();
    this.release(this.limit);
    const stalledMs = nowMs - this.progressMs;
    if (!this.hasMoved && stalledMs >= this.stallMs) {
      if (nowMs - this.succeededMs >= LONG_STALL_FACTOR * this.stallMs) this.open();
      else if (stalledMs >= STALL_LATENCIES * this.window.loadedMs)
        this.release(Math.min(this.openLimit, this.inFlight + STALL_RELEASE));
    }
    if (this.backlog.length === 0) this.succeededMs = nowMs;
    if (this.hasMoved || this.backlog.length === 0) this.progressMs = nowMs;
    // A busy CPU raises the latency as a queue does. An equal share of the smallest window is then too little.
    if (this.hasMoved)
      for (const client of this.active) this.backlog.credit(client, CLIENT_CREDIT / this.active.size);
    this.active.clear();
    this.hasMoved = false;
  }

  protected override release(limit: number): boolean {
    const hasStarted = super.release(limit);
    this.hasMoved ||= hasStarted;
    return hasStarted;
  }

  private followWindow(): void {
    const { limit, size } = this.window;
    this.limit = this.isPaused ? 0 : limit;
    this.reserve = Math.max(size, WINDOW_RESERVE_MIN);
  }
}
