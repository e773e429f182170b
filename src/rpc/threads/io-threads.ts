// The main thread's side of the I/O threads (../DESIGN.md). It starts them, gives them ports, and hands the connections
// that they open to the servers.

import { type Logger, NODE_CLOCK, withDeadline } from "#base";
import type { BoundPort } from "../net/bound-port.js";
import { Channel, type ChannelMemory, newChannelMemory } from "./channel.js";
import { Kind } from "./link.js";
import type { LogLine, Opening, Order } from "./protocol.js";
import { ThreadSocket } from "./thread-socket.js";
import { ThreadedPort } from "./threaded-port.js";

/** The least time that the threads get to send the last bytes of closed connections, such as a GOAWAY. */
const CLOSE_MS_MIN = 100;

/** The part of a `Worker` that is used here. */
export interface IoWorker {
  postMessage(order: Order): void;
  on(event: "message", listener: (line: LogLine) => void): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  on(event: "exit", listener: () => void): unknown;
  terminate(): Promise<unknown>;
}

export interface ThreadHost {
  /** Starts a thread that runs io-worker.ts, with this as its data. */
  start(memory: ChannelMemory): IoWorker;
  /** Returns another descriptor of the same socket, which child processes do not inherit. */
  duplicate(fd: number): number;
  readonly closeDescriptor: (fd: number) => void;
  /** Called if a thread ends before `close`. Its clients are lost, so the process must end. */
  onDeath(error: Error): void;
  readonly logger: Logger;
}

interface Thread {
  readonly worker: IoWorker;
  readonly channel: Channel;
  /** Its connections, by the IDs that it has given them. */
  readonly sockets: Map<number, ThreadSocket>;
}

export class IoThreads {
  private readonly threads: readonly Thread[];
  private readonly ports: ThreadedPort[] = [];
  private isClosing = false;
  private onAllClosed = (): void => {};

  constructor(
    count: number,
    private readonly host: ThreadHost,
  ) {
    this.threads = Array.from({ length: count }, () => this.startThread());
  }

  /** Takes over a TCP port that has just been bound, and closes `bound`. */
  take(bound: BoundPort, connectionsMax: number): ThreadedPort {
    const threads = this.threads.map(({ worker }) => ({
      tell: (order: Order) => worker.postMessage(order),
      fd: this.host.duplicate(bound.fd),
    }));
    const port = new ThreadedPort(
      this.ports.length,
      bound.port,
      connectionsMax,
      threads,
      this.host.closeDescriptor,
    );
    this.ports.push(port);
    void bound.close();
    return port;
  }

  /** Ends the threads, after waiting up to `graceMs` for the connections that are being closed. */
  async close(graceMs: number): Promise<void> {
    this.isClosing = true;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.onAllClosed = resolve;
    if (this.hasConnections) await withDeadline(promise, NODE_CLOCK, Math.max(graceMs, CLOSE_MS_MIN));
    await Promise.all(this.threads.map(({ worker }) => worker.terminate()));
  }

  private get hasConnections(): boolean {
    return this.threads.some(({ sockets }) => sockets.size > 0);
  }

  private startThread(): Thread {
    const { host } = this;
    const memory = newChannelMemory();
    const worker = host.start([memory[1], memory[0]]);
    const channel = new Channel(memory, (kind, id, bytes, from, to) =>
      this.receive(thread, kind, id, bytes, from, to),
    );
    const thread: Thread = { worker, channel, sockets: new Map() };
    let cause: Error | undefined;
    worker.on("message", ({ level, message, fields }) => host.logger[level](message, fields));
    worker.on("error", (error) => {
      cause = error;
    });
    worker.on("exit", () => {
      const reason = cause === undefined ? "" : `: ${cause.stack}`;
      if (!this.isClosing) host.onDeath(new Error(`an I/O thread has ended${reason}`, { cause }));
    });
    return thread;
  }

  private receive(thread: Thread, kind: Kind, id: number, bytes: Buffer, start: number, end: number): void {
    if (kind === Kind.Open) return this.open(thread, id, JSON.parse(bytes.toString("utf8", start, end)));
    thread.sockets.get(id)?.receive(kind, bytes, start, end);
    if (kind !== Kind.Closed) return;
    thread.sockets.delete(id);
    if (this.isClosing && !this.hasConnections) this.onAllClosed();
  }

  private open({ channel, sockets }: Thread, id: number, opening: Opening): void {
    const port = this.ports[opening.port];
    const isHttp1 = opening.protocol === "http/1.1";
    // A member that stops closes the HTTP connections whose responses are complete, and relies on the kernel for the rest.
    const socket = new ThreadSocket(channel, id, opening, () => isHttp1 && port.isClosed);
    sockets.set(id, socket);
    // As for the listener's own sockets, an error only closes the connection.
    socket.on("error", () => socket.destroy());
    if (port.isClosed) socket.destroy();
    else if (isHttp1) port.handover!.toHttp(socket.asSocket);
    else port.handover!.toRpc(socket.asSocket, undefined, opening.protocol === "h2");
  }
}
