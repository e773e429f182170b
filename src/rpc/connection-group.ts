// What all connections of one server share, and each connection of a client has for itself: the clock, the deadlines, the counters, the totals of
// buffered bytes, the flush at the end of a turn of the event loop, and the sweep. The sweep checks every connection once a
// second for anything that has waited too long.

import { type Clock, LimitedLog, type Logger, type Timer } from "#base";
import type { CutReason } from "./abuse.js";
import { BUDGETS } from "./budgets.js";
import { DeadlineWheel } from "./deadlines.js";
import { Dispatcher } from "./dispatcher.js";
import { clearOutputPools, trimOutputPools } from "./output-buffer.js";
import type { Sender } from "./sender.js";

/** Counters for /metrics, and for tests. */
export class TransportCounters {
  connectionsOpened = 0;
  /** Bytes of gRPC messages, without their five-byte prefix. */
  messageBytesReceived = 0;
  messageBytesSent = 0;
  streamsOpened = 0;
  /** Connections cut, by reason. */
  readonly cuts = new Map<CutReason, number>();
}

/** What the group, and who looks into it, needs of a connection. */
export interface Member {
  readonly sender: Sender;
  readonly unread: boolean;
  flush(): void;
  sweep(second: number): void;
  cut(reason: CutReason, detail: string): void;
  destroy(reason: string): void;
}

export class ConnectionGroup {
  readonly deadlines: DeadlineWheel;
  readonly counters = new TransportCounters();
  /** Number of sweeps: a clock in seconds. */
  second = 0;
  /** Over all connections: bytes of the headers of open streams, of half-received messages, and queued for sending. */
  headBytes = 0;
  assemblyBytes = 0;
  queuedBytes = 0;
  /** Over all connections: calls whose handlers have not answered, and the bytes of their messages. */
  callsInFlight = 0;
  callBytesInFlight = 0;
  readonly dispatcher: Dispatcher;
  readonly members = new Set<Member>();
  /** To be flushed at the end of this turn of the event loop, or at the next `flush` if that comes first. */
  dirty: Member[] = [];
  private flushing: Member[] = [];
  private timer: Timer | undefined = undefined;
  private readonly cutLog: LimitedLog;

  private readonly onSweep = (): void => {
    this.timer = undefined;
    this.sweep();
  };

  constructor(
    readonly clock: Clock,
    readonly logger: Logger,
  ) {
    this.deadlines = new DeadlineWheel(clock);
    this.dispatcher = new Dispatcher(clock, this.flush);
    this.cutLog = new LimitedLog(logger, clock);
  }

  add(member: Member): void {
    this.members.add(member);
    this.counters.connectionsOpened++;
    if (this.timer === undefined) this.timer = this.clock.setTimer(BUDGETS.sweepMs, this.onSweep);
  }

  remove(member: Member): void {
    if (!this.members.delete(member) || this.members.size > 0) return;
    // No sweep follows that would do it bit by bit.
    clearOutputPools();
    this.clock.clearTimer(this.timer);
    this.timer = undefined;
    this.deadlines.stop();
  }

  /** Writes the gathered output of all connections. Call it after answering many calls at once. */
  readonly flush = (): void => {
    const dirty = this.dirty;
    if (dirty.length === 0) return;
    // A flush may ask for another one, which belongs to the next turn.
    this.dirty = this.flushing;
    for (let i = 0; i < dirty.length; i++) dirty[i].flush();
    dirty.length = 0;
    this.flushing = dirty;
  };

  /** Counts and logs a cut connection. */
  noteCut(remote: string, reason: CutReason, detail: string): void {
    this.counters.cuts.set(reason, (this.counters.cuts.get(reason) ?? 0) + 1);
    this.cutLog.warn("closed a misbehaving connection", () => ({ "remote-addr": remote, reason, detail }));
  }

  /** Too many bytes wait to be sent: cuts connections that have stopped reading, the largest queue first. Those that
   *  read keep what they were promised, however much it is. */
  private cutUnread(): void {
    const unread = [...this.members].filter((member) => member.unread);
    unread.sort((a, b) => b.sender.queuedBytes - a.sender.queuedBytes);
    for (const member of unread) {
      if (this.queuedBytes <= BUDGETS.queuedBytesTotal) return;
      member.cut("queued-bytes", "the connection does not read what the server holds for it");
    }
  }

  private sweep(): void {
    this.second++;
    for (const member of this.members) member.sweep(this.second);
    if (this.queuedBytes > BUDGETS.queuedBytesTotal) this.cutUnread();
    trimOutputPools();
    if (this.members.size > 0 && this.timer === undefined) {
      this.timer = this.clock.setTimer(BUDGETS.sweepMs, this.onSweep);
    }
  }
}

/** A budget in milliseconds as a count of sweeps. */
export function sweeps(ms: number): number {
  return Math.ceil(ms / BUDGETS.sweepMs);
}
