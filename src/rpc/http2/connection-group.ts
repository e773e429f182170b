// The state that all connections of one server share: the clock, the deadline timer, the counters, the totals
// of buffered bytes, and the flush at the end of each event-loop iteration. On the client side, a
// connection usually has a group of its own.
//
// The group also runs the sweep, a timer that fires once a second and checks every connection for timeouts
// and stalls.

import type { Socket } from "node:net";
import { type Clock, LimitedLog, type Logger, type Timer } from "#base";
import { type Account, MemoryBudget, OverloadLog } from "#fairness";
import { BUDGETS } from "../budgets.js";
import type { CutReason } from "./abuse.js";
import { DeadlineWheel } from "./deadlines.js";
import { Dispatcher } from "./dispatcher.js";
import { clearOutputPools, trimOutputPools } from "./output-buffer.js";
import type { Sender } from "./sender.js";

/** Counters for /metrics and for tests. */
export class TransportCounters {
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
  readonly remoteSocket: Socket;
  readonly unread: boolean;
  readonly heldBytes: number;
  /** Whether a large request has arrived only in part. Only the connections of a server have this. */
  readonly isUploading?: boolean;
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
  readonly memory = new MemoryBudget();
  readonly overloadLog: OverloadLog;
  readonly dispatcher: Dispatcher;
  readonly members = new Set<GroupedConnection>();
  /**
   * The connections with output to flush, at the end of this event-loop iteration or at an earlier `flush`.
   */
  dirty: GroupedConnection[] = [];
  /** Lets the server's owner check its memory. No timer fires while the event loop reads all sockets. */
  afterRead = (): void => {};
  private flushing: GroupedConnection[] = [];
  private timer: Timer | undefined = undefined;
  private readonly cutLog: LimitedLog;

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
    if (this.timer === undefined) this.timer = this.clock.setTimer(BUDGETS.sweepMs, this.sweep);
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
   * heaviest one of the heaviest client. It spares a connection that holds less than one stream may queue.
   * @param sparedBytes no more connections are closed once the remaining ones hold at most this together
   * @param heldBy returns what closing a connection frees
   * @param isLastResort whether a lighter connection is closed too, if it has an unfinished upload
   */
  shed(
    bytes: number,
    sparedBytes: number,
    heldBy: (connection: GroupedConnection) => number,
    isLastResort = false,
  ): number {
    const heldByClient = new Map<string | undefined, number>();
    const heavy = [...this.members]
      .map((connection) => ({ connection, held: heldBy(connection) }))
      .filter(
        ({ connection, held }) =>
          held >= BUDGETS.streamQueueHighBytes || (isLastResort && connection.isUploading),
      )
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
      const { connection, held, clientHeld } = heavy[closed];
      freed += held;
      const fields = { client: connection.account?.client, "held-bytes": clientHeld };
      this.cutLog.warn("disconnecting the client that holds the most memory", () => fields);
      connection.cut("queued-bytes", "the server is short of memory");
    }
    return closed;
  }

  /** Counts and logs a connection that was closed for misbehavior. */
  noteCut(remote: string, reason: CutReason, detail: string): void {
    this.counters.cuts.set(reason, (this.counters.cuts.get(reason) ?? 0) + 1);
    this.cutLog.warn("closed a misbehaving connection", () => ({ "remote-addr": remote, reason, detail }));
  }

  private readonly sweep = (): void => {
    this.timer = undefined;
    this.second++;
    for (const connection of this.members) connection.sweep(this.second);
    const excessBytes = this.queuedBytes - BUDGETS.queuedBytesTotal;
    if (excessBytes > 0) this.shed(excessBytes, 0, ({ sender, unread }) => (unread ? sender.queuedBytes : 0));
    trimOutputPools();
    if (this.members.size > 0 && this.timer === undefined) {
      this.timer = this.clock.setTimer(BUDGETS.sweepMs, this.sweep);
    }
  };
}

/** Converts a timeout in milliseconds to a number of sweeps. */
export function sweeps(ms: number): number {
  return Math.ceil(ms / BUDGETS.sweepMs);
}
