// The state that all connections of one server share: the clock, the deadline timer, the counters, the totals
// of buffered bytes, and the flush at the end of each event-loop iteration. On the client side, every
// connection has a group of its own.
//
// The group also runs the sweep, a timer that fires once a second and checks every connection for timeouts
// and stalls.

import { type Clock, LimitedLog, type Logger, type Timer } from "#base";
import { type Account, OverloadLog, Stock } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { CutReason } from "./abuse.js";
import { DeadlineWheel } from "./deadlines.js";
import { Dispatcher } from "./dispatcher.js";
import { clearOutputPools, trimOutputPools } from "./output-buffer.js";
import type { Sender } from "./sender.js";

/** Counters for /metrics and for tests. */
export class TransportCounters {
  connectionsOpened = 0;
  /** The size of gRPC messages, without their five-byte prefix. */
  messageBytesReceived = 0;
  messageBytesSent = 0;
  /** All input, including the requests that are rejected and the bodies of the JSON gateway. */
  bytesRead = 0;
  streamsOpened = 0;
  /** The connections that were closed for misbehavior, by reason. */
  readonly cuts = new Map<CutReason, number>();
}

/** The part of a connection that the group and the metrics use. */
export interface GroupedConnection {
  /** Only the connections of a server have one. */
  readonly account?: Account;
  readonly sender: Sender;
  readonly out: { readonly peakBytes: number };
  readonly unread: boolean;
  readonly inputBytes: number;
  readonly outputBytes: number;
  readonly openStreams: number;
  flush(): void;
  sweep(second: number): void;
  cut(reason: CutReason, detail: string): void;
  destroy(reason: string): void;
}

export class ConnectionGroup {
  readonly deadlines: DeadlineWheel;
  readonly counters = new TransportCounters();
  /** The number of sweeps so far, which serves as a clock in seconds. */
  second = 0;
  /** Totals over all connections: bytes of open streams' headers, and of queued output. */
  headBytes = 0;
  queuedBytes = 0;
  /** How many connections are paused after a rejection. */
  resting = 0;
  /** The memory of partial messages, and of the calls in flight. */
  readonly partial = new Stock(BUDGETS.assemblyBytesTotal);
  readonly inFlight = new Stock(BUDGETS.callBytesInFlightTotal);
  /** The memory of both and of the queued calls. Under a memory limit, the server's owner sets its limit. */
  readonly requests = new Stock(Number.POSITIVE_INFINITY);
  /** The same for the calls that wait for other calls, which could never get memory from a shared budget. */
  readonly waiting = new Stock(Number.POSITIVE_INFINITY);
  /** Such calls whose client has given up, until their handlers have cleaned up. */
  readonly abandoned = new Stock(Number.POSITIVE_INFINITY);
  /** The open HTTP/2 requests other than gRPC. They may be watches, so they have a budget of their own too. */
  readonly bridged = new Stock(Number.POSITIVE_INFINITY);
  /** How many times its memory such a request counts there, unless it is one that stays open. */
  shortRequestWeight = 1;
  readonly overloadLog: OverloadLog;
  readonly dispatcher: Dispatcher;
  readonly members = new Set<GroupedConnection>();
  /**
   * The connections with output to flush, at the end of this event-loop iteration or at an earlier `flush`.
   */
  dirty: GroupedConnection[] = [];
  /** Lets the server's owner check its memory. No timer fires while the event loop reads all sockets. */
  afterRead = (): void => {};
  /** The result of that check. */
  isMemoryShort = (): boolean => false;
  private flushing: GroupedConnection[] = [];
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
    this.overloadLog = new OverloadLog(logger, clock);
    this.cutLog = new LimitedLog(logger, clock);
  }

  add(connection: GroupedConnection): void {
    this.members.add(connection);
    this.counters.connectionsOpened++;
    if (this.timer === undefined) this.timer = this.clock.setTimer(BUDGETS.sweepMs, this.onSweep);
  }

  remove(connection: GroupedConnection): void {
    if (!this.members.delete(connection) || this.members.size > 0) return;
    // No more sweeps will run to trim the pools gradually.
    clearOutputPools();
    this.clock.clearTimer(this.timer);
    this.timer = undefined;
    this.deadlines.stop();
  }

  /** To be called for every chunk of input. It may close connections. */
  onRead(bytes: number): void {
    this.counters.bytesRead += bytes;
    this.afterRead();
  }

  /** Writes the buffered output of all connections. Call it after responding to many calls at once. */
  readonly flush = (): void => {
    const dirty = this.dirty;
    if (dirty.length === 0) return;
    // A connection may request another flush while it is flushed. That one belongs to the next iteration.
    this.dirty = this.flushing;
    for (let i = 0; i < dirty.length; i++) dirty[i].flush();
    dirty.length = 0;
    this.flushing = dirty;
  };

  /**
   * Frees about `bytes` of memory by closing connections, and returns their number. Each time it takes the
   * heaviest one of the heaviest client. A connection that holds less than one stream may queue is never closed.
   * @param streamBytesMin open streams count only if those of all connections together take this much memory
   * @param sparedBytes no more connections are closed once the remaining ones hold at most this together
   * @param connectionBytes if set, the buffers that each socket keeps count too, as at least this much
   */
  shed(bytes: number, streamBytesMin = 0, sparedBytes = 0, connectionBytes = 0): number {
    const all = [...this.members];
    const streamBytes =
      all.reduce((sum, { openStreams }) => sum + openStreams, 0) * BUDGETS.callOverheadBytes;
    const perStream = streamBytes >= streamBytesMin ? BUDGETS.callOverheadBytes : 0;
    const bufferBytesOf = ({ out }: GroupedConnection): number =>
      connectionBytes > 0 ? Math.max(connectionBytes, out.peakBytes) : 0;
    const heldByClient = new Map<string | undefined, number>();
    const heavy = all
      .map((connection) => ({
        connection,
        held:
          bufferBytesOf(connection) +
          connection.inputBytes +
          connection.outputBytes +
          connection.openStreams * perStream,
      }))
      .filter(({ held }) => held >= BUDGETS.streamQueueHighBytes)
      .sort((a, b) => a.held - b.held)
      .map(({ connection, held }) => {
        // This is what its client still holds once the heavier connections are closed.
        const client = connection.account?.client;
        const clientHeld = (heldByClient.get(client) ?? 0) + held;
        heldByClient.set(client, clientHeld);
        return { connection, held, clientHeld };
      })
      .sort((a, b) => b.clientHeld - a.clientHeld);
    let closed = 0;
    const freeable = heavy.reduce((sum, { held }) => sum + held, 0) - sparedBytes;
    for (let freed = 0; freed < Math.min(bytes, freeable); closed++) {
      freed += heavy[closed].held;
      heavy[closed].connection.cut("queued-bytes", "the server is close to its memory limit");
    }
    return closed;
  }

  /** Counts and logs a connection that was closed for misbehavior. */
  noteCut(remote: string, reason: CutReason, detail: string): void {
    this.counters.cuts.set(reason, (this.counters.cuts.get(reason) ?? 0) + 1);
    this.cutLog.warn("closed a misbehaving connection", () => ({ "remote-addr": remote, reason, detail }));
  }

  /**
   * Frees memory when too much output is queued, by closing the connections that have stopped reading,
   * largest queue first. Connections that are reading are never closed, however much is queued for them.
   */
  private cutUnread(): void {
    const unread = [...this.members].filter((connection) => connection.unread);
    unread.sort((a, b) => b.sender.queuedBytes - a.sender.queuedBytes);
    for (const connection of unread) {
      if (this.queuedBytes <= BUDGETS.queuedBytesTotal) return;
      connection.cut("queued-bytes", "the connection does not read what the server holds for it");
    }
  }

  private sweep(): void {
    this.second++;
    for (const connection of this.members) connection.sweep(this.second);
    if (this.queuedBytes > BUDGETS.queuedBytesTotal) this.cutUnread();
    trimOutputPools();
    if (this.members.size > 0 && this.timer === undefined) {
      this.timer = this.clock.setTimer(BUDGETS.sweepMs, this.onSweep);
    }
  }
}

/** Converts a timeout in milliseconds to a number of sweeps. */
export function sweeps(ms: number): number {
  return Math.ceil(ms / BUDGETS.sweepMs);
}
