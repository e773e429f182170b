// The transport of one simulated connection. Whatever is sent while the path is blocked waits, as with TCP,
// until the path is back or the connection is reset. The client's side runs the real keepalive of the rpc
// module, and the member's side the real policy on pings.

import type { ConnectSettings } from "../../../src/client/transport.js";
import { DEFAULTS } from "../../../src/rpc/budgets.js";
import { PingPolicy } from "../../../src/rpc/grpc/ping-policy.js";
import type { Http2Connection } from "../../../src/rpc/http2/connection.js";
import { Keepalive } from "../../../src/rpc/http2/keepalive.js";
import type { Member } from "./cluster.js";
import type { Run } from "./run.js";
import type { Process } from "./scheduler.js";

/** The size of a message's frames, without its payload. */
const FRAME_BYTES = 60;

export abstract class Wire {
  /** When the last bytes reached the client. */
  receivedAt: number;
  /** When the last bytes of a response did. */
  dataReceivedAt = 0;
  protected isClosed = false;
  /** Each function fails one open call or stream. */
  protected readonly open = new Set<(reason: string) => void>();
  /** A middlebox has forgotten the connection, and drops its packets for ever. */
  private isDropped = false;
  isReset = false;
  private readonly boots: number;
  /** What waits for a change of the path or of the cluster. */
  private waiting: (() => void)[] = [];
  private readonly keepalive: Keepalive;
  private readonly policy = new PingPolicy({
    keepaliveMinTimeMs: DEFAULTS.keepaliveMinTimeMs,
    keepalivePermitWithoutStream: false,
  });
  private framesSent = 0;

  constructor(
    protected readonly run: Run,
    readonly process: Process,
    readonly member: Member,
    private readonly settings: ConnectSettings,
  ) {
    this.boots = member.boots;
    this.receivedAt = run.scheduler.now;
    this.keepalive = new Keepalive(settings.keepaliveMs ?? 0, settings.keepaliveTimeoutMs ?? 0, false);
    run.wires.add(this);
    run.cluster.listeners.add(this.onChange);
    this.sweep(0, 0, this.receivedAt);
  }

  get isBlocked(): boolean {
    const { member, process, run } = this;
    return this.isDropped || !member.responds || process.partitionedUntil > run.scheduler.now;
  }

  drop(): void {
    this.isDropped = true;
  }

  ping(): void {
    const { run } = this;
    const streams = this.open.size;
    run.count("ping");
    this.send(run.latencyMs(), 0, () => {
      const isAllowed = this.policy.allows(run.scheduler.now, this.framesSent, streams);
      // Pings that have waited for the path arrive together, which is not the client's fault.
      run.check(isAllowed || run.hasFaults, "the client pings too often");
      this.arrive(run.latencyMs(), () => this.keepalive.onAck());
    });
  }

  close(): void {
    this.destroy("the connection was closed here");
  }

  destroy(reason: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.run.wires.delete(this);
    this.process.slowLink?.up.drop(this);
    this.process.slowLink?.down.drop(this);
    for (const fail of [...this.open]) fail(reason);
  }

  /** Like `toMember`, for a request that may have to cross a slow link. The member acknowledges its parts. */
  protected send(delayMs: number, bytes: number, handle: () => void): void {
    const onEnd = (): void => this.toMember(delayMs, handle);
    const link = this.process.slowLink?.up;
    if (link === undefined) onEnd();
    else link.send(this, { bytes: FRAME_BYTES + bytes, onRecord: () => this.arrive(0, () => {}), onEnd });
  }

  /** Runs `handle` in the member, even if the client has closed the connection in the meantime. */
  protected toMember(delayMs: number, handle: () => void): void {
    const deliver = (): void => {
      if (this.isGone || this.isDropped) return;
      if (this.isBlocked) this.onNextChange(deliver);
      else handle();
    };
    this.run.scheduler.after(delayMs, undefined, deliver);
  }

  protected toClient(delayMs: number, handle: () => void, bytes = 0): void {
    this.framesSent++;
    const onData = (): void => {
      this.dataReceivedAt = this.run.scheduler.now;
    };
    const onEnd = (): void =>
      this.arrive(delayMs, () => {
        if (bytes > 0) onData();
        handle();
      });
    const link = this.process.slowLink?.down;
    if (link === undefined || this.isClosed) onEnd();
    else link.send(this, { bytes: FRAME_BYTES + bytes, onRecord: () => this.arrive(0, onData), onEnd });
  }

  protected onNextChange(retry: () => void): void {
    this.waiting.push(retry);
    this.run.cluster.listeners.add(this.onChange);
  }

  private arrive(delayMs: number, handle: () => void): void {
    const { scheduler } = this.run;
    this.toMember(0, () =>
      scheduler.after(delayMs, this.process, () => {
        if (this.isClosed) return;
        this.receivedAt = scheduler.now;
        handle();
      }),
    );
  }

  /** Whether the member has forgotten the connection. */
  private get isGone(): boolean {
    return this.member.boots !== this.boots || this.member.condition === "killed";
  }

  readonly onChange = (): void => {
    const { run, process } = this;
    if (this.isClosed || process.isOver) run.cluster.listeners.delete(this.onChange);
    for (const retry of this.waiting.splice(0)) retry();
    if (!this.isGone || this.isReset || this.isDropped || process.partitionedUntil > run.scheduler.now)
      return;
    this.isReset = true;
    run.scheduler.after(run.latencyMs(), process, () => this.lose("connection reset"));
  };

  private lose(reason: string): void {
    if (this.isClosed) return;
    this.destroy(reason);
    this.settings.onLost();
  }

  /** As in the rpc module, seconds are counted by a timer, so a pause of the process counts as one. */
  private sweep(second: number, receivedSecond: number, receivedAt: number): void {
    this.run.scheduler.after(1000, this.process, () => {
      if (this.isClosed) return;
      const latest = this.receivedAt === receivedAt ? receivedSecond : second;
      const connection = {
        group: { second: second + 1 },
        openStreams: this.open.size,
        out: { buf: Buffer.alloc(32), reserve: () => 0 },
        touch: () => this.ping(),
        cut: (_kind: string, reason: string) => this.lose(reason),
      };
      if (this.settings.suspendsKeepalive?.() !== true)
        this.keepalive.sweep(connection as unknown as Http2Connection, second + 1, latest);
      this.sweep(second + 1, latest, this.receivedAt);
    });
  }
}
