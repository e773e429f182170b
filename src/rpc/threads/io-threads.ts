// The main thread's side of the I/O threads (../DESIGN.md). It accepts the connections of a port, deals them out to the
// threads, and hands those that a thread has opened to the servers.
//
// A thread gets only a few new sockets at a time, and the others wait here. Otherwise a crowd that reconnects would keep
// it busy with handshakes for seconds, during which its open connections could renew no lease.

import type { Socket } from "node:net";
import type { Transferable } from "node:worker_threads";
import { errorText, LimitedLog, type Logger, NODE_CLOCK, Ring, withDeadline } from "#base";
import { BUDGETS } from "../budgets.js";
import type { BoundPort } from "../net/bound-port.js";
import { type Handover, handoverTo } from "../net/handover.js";
import type { ListenerOptions } from "../net/listener.js";
import type { TlsRules } from "../tls/tls.js";
import { Channel, type ChannelMemory, newChannelMemory } from "./channel.js";
import { Kind } from "./link.js";
import type { LogLine, Opening, Order } from "./protocol.js";
import { ThreadSocket } from "./thread-socket.js";

/** The part of a `Worker` that is used here. */
export interface IoWorker {
  postMessage(order: Order, transfers: Transferable[]): void;
  on(event: "message", listener: (line: LogLine) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: () => void): unknown;
  terminate(): Promise<unknown>;
}

/** A port whose connections the threads serve. The methods are those of `RpcListener`. */
export interface ThreadedListener {
  setTls(rules: TlsRules): void;
  close(): Promise<void>;
}

interface Port {
  readonly number: number;
  readonly bound: BoundPort;
  readonly handover: Handover;
  isClosed: boolean;
}

interface Thread {
  readonly worker: IoWorker;
  readonly channel: Channel;
  /** Its connections by ID. Those that are not open yet have no socket. */
  readonly connections: Map<
    number,
    { readonly port: Port; socket: ThreadSocket | undefined; isTaken: boolean }
  >;
  /** The number of sockets that it has been sent, and has not taken yet. */
  untaken: number;
}

export class IoThreads {
  private readonly threads: readonly Thread[];
  private readonly backlog = new Ring<{ readonly port: Port; readonly socket: Socket }>();
  private readonly log: LimitedLog;
  private ports = 0;
  private lastId = 0;
  private isClosing = false;
  private onAllClosed = (): void => {};

  /**
   * @param start starts a thread that runs io-worker.ts, with this as its data
   * @param onDeath called if a thread ends before `close`. Its clients are lost, so the process must end.
   */
  constructor(
    count: number,
    start: (memory: ChannelMemory) => IoWorker,
    private readonly logger: Logger,
    private readonly onDeath: (error: Error) => void,
  ) {
    this.log = new LimitedLog(logger, NODE_CLOCK);
    this.threads = Array.from({ length: count }, () => this.startThread(start));
  }

  /** Serves a TCP port that was bound with `isTransferred`. */
  serve(
    bound: BoundPort,
    options: Pick<ListenerOptions, "rpc" | "http" | "alsoPlain"> & { readonly tls?: TlsRules | undefined },
  ): ThreadedListener {
    const port = { number: this.ports++, bound, handover: handoverTo(options), isClosed: false };
    const rules = {
      tls: options.tls?.settings,
      alsoPlain: options.alsoPlain === true,
      hasRpc: port.handover.hasRpc,
    };
    this.tellAll({ kind: "serve", port: port.number, rules });
    bound.serve((socket) => this.accept(port, socket));
    return {
      setTls: ({ settings }) => this.tellAll({ kind: "reload", port: port.number, tls: settings }),
      close: () => {
        port.isClosed = true;
        this.tellAll({ kind: "close", port: port.number });
        return bound.close();
      },
    };
  }

  /** Ends the threads, after a short wait for the connections that are being closed. */
  async close(): Promise<void> {
    this.isClosing = true;
    while (this.backlog.length > 0) this.backlog.shift()!.socket.destroy();
    const { promise, resolve } = Promise.withResolvers<void>();
    this.onAllClosed = resolve;
    if (this.hasConnections) await withDeadline(promise, NODE_CLOCK, BUDGETS.lingerMs);
    await Promise.all(this.threads.map(({ worker }) => worker.terminate()));
  }

  private get hasConnections(): boolean {
    return this.threads.some(({ connections }) => connections.size > 0);
  }

  private startThread(start: (memory: ChannelMemory) => IoWorker): Thread {
    const memory = newChannelMemory();
    const worker = start([memory[1], memory[0]]);
    const channel = new Channel(memory, (kind, id, bytes, from, to) =>
      this.receive(thread, kind, id, bytes, from, to),
    );
    const thread: Thread = { worker, channel, connections: new Map(), untaken: 0 };
    let cause: Error | undefined;
    worker.on("message", ({ message, fields }) => this.logger.warn(message, fields));
    worker.on("error", (error) => {
      cause = error;
    });
    worker.on("exit", () => {
      const reason = cause === undefined ? "" : `: ${cause.stack}`;
      if (!this.isClosing) this.onDeath(new Error(`an I/O thread has ended${reason}`, { cause }));
    });
    return thread;
  }

  private tellAll(order: Order): void {
    for (const { worker } of this.threads) worker.postMessage(order, []);
  }

  private accept(port: Port, socket: Socket): void {
    // The oldest client has probably given up.
    if (this.backlog.length >= BUDGETS.listenBacklog) this.backlog.shift()!.socket.destroy();
    this.backlog.push({ port, socket });
    this.deal();
  }

  /** Gives each waiting socket to the thread with the fewest connections, among those that can take one. */
  private deal(): void {
    while (this.backlog.length > 0) {
      const [thread] = this.threads
        .filter(({ untaken }) => untaken < BUDGETS.threadNewSockets)
        .sort((a, b) => a.connections.size - b.connections.size);
      if (thread === undefined) return;
      const { port, socket } = this.backlog.shift()!;
      if (port.isClosed) socket.destroy();
      else this.transfer(thread, port, socket);
    }
  }

  private transfer(thread: Thread, port: Port, socket: Socket): void {
    const id = ++this.lastId;
    try {
      thread.worker.postMessage({ kind: "accept", port: port.number, id, socket }, [socket as never]);
    } catch (error) {
      // A transfer needs a second file descriptor for a moment.
      this.log.warn("closed a new connection, because it cannot be passed to an I/O thread", () => ({
        error: errorText(error),
      }));
      return void socket.destroy();
    }
    thread.untaken++;
    thread.connections.set(id, { port, socket: undefined, isTaken: false });
    port.bound.countTransferred(1);
  }

  private receive(thread: Thread, kind: Kind, id: number, bytes: Buffer, start: number, end: number): void {
    const connection = thread.connections.get(id);
    if (connection === undefined) return;
    // A Closed drops the records before it that still wait for room, so any record counts as a Taken.
    if (!connection.isTaken) {
      connection.isTaken = true;
      thread.untaken--;
      this.deal();
    }
    if (kind === Kind.Open) {
      const opening: Opening = JSON.parse(bytes.toString("utf8", start, end));
      connection.socket = new ThreadSocket(thread.channel, id, opening);
      return handOver(connection.port, connection.socket.asSocket, opening);
    }
    connection.socket?.receive(kind, bytes, start, end);
    if (kind !== Kind.Closed) return;
    thread.connections.delete(id);
    connection.port.bound.countTransferred(-1);
    if (this.isClosing && !this.hasConnections) this.onAllClosed();
  }
}

function handOver({ handover, isClosed }: Port, socket: Socket, { protocol }: Opening): void {
  // As for the listener's own sockets, an error only closes the connection.
  socket.on("error", () => socket.destroy());
  if (isClosed) socket.destroy();
  else if (protocol === "http/1.1") handover.toHttp(socket);
  else handover.toRpc(socket, undefined, protocol === "h2");
}
