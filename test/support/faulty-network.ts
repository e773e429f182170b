// The network of `Etcd.cluster` with the faults that only our own suites inject: single cuts, and delays.

import type { Socket } from "node:net";
import { ClusterNetwork, type Direction, Flow } from "../../src/test-cluster/cluster-network.js";

export class FaultyNetwork extends ClusterNetwork {
  /** The delay of each direction that has none of its own. `heal` keeps it. */
  baseDelayMs = 0;
  private readonly delays = new Map<string, number>();

  cut(from: number, to: number): void {
    this.cuts.add(`${from}>${to}`);
  }

  delay(from: number, to: number, ms: number): void {
    this.delays.set(`${from}>${to}`, ms);
  }

  /** Removes all cuts and delays, and delivers the bytes that were held back. */
  heal(): void {
    this.delays.clear();
    this.cutOnly(() => false);
  }

  delayMsOf(direction: Direction): number {
    if (this.delays.size === 0) return this.baseDelayMs;
    return this.delays.get(direction().join(">")) ?? this.baseDelayMs;
  }

  override createFlow(source: Socket, target: Socket, direction: Direction): Flow {
    return new DelayedFlow(source, target, this, direction);
  }
}

class DelayedFlow extends Flow {
  private readonly dueAtMs = new WeakMap<Buffer, number>();
  private timer: NodeJS.Timeout | undefined;

  constructor(
    source: Socket,
    target: Socket,
    private readonly network: FaultyNetwork,
    private readonly direction: Direction,
  ) {
    super(source, target, (chunk) => network.isCut(direction) || this.waitsFor(chunk));
  }

  protected override carry(chunk: Buffer): void {
    this.dueAtMs.set(chunk, performance.now() + this.network.delayMsOf(this.direction));
    super.carry(chunk);
  }

  /** The end of a connection must not overtake its last bytes. */
  protected override end(): void {
    const { baseDelayMs } = this.network;
    if (baseDelayMs === 0) super.end();
    else setTimeout(() => super.end(), 2 * baseDelayMs + 5);
  }

  /** Returns whether the chunk's delay has yet to elapse, and if so schedules a flush. */
  private waitsFor(chunk: Buffer): boolean {
    clearTimeout(this.timer);
    const waitMs = this.dueAtMs.get(chunk)! - performance.now();
    if (waitMs <= 0 || this.network.delayMsOf(this.direction) === 0) return false;
    this.timer = setTimeout(() => this.flush(), waitMs).unref();
    return true;
  }
}
