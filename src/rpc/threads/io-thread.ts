// What an I/O thread does. It accepts connections, and treats them with the same listener as the main thread would:
// protocol detection, TLS handshakes, certificate checks and their deadlines. It knows no HTTP.
//
// An event-loop iteration begins only one handshake. Otherwise it would answer every ClientHello that has arrived, which
// after a mass reconnect takes seconds, and its open connections could renew no lease meanwhile.

import { createServer, type Server, type Socket } from "node:net";
import { isMainThread, type MessagePort } from "node:worker_threads";
import { type Logger, Ring, SILENT } from "#base";
import { BUDGETS } from "../budgets.js";
import { trimOutputPools } from "../http2/output-buffer.js";
import { dropLogger } from "../net/bound-port.js";
import { RpcListener } from "../net/listener.js";
import { withTcpKeepalive } from "../net/tcp-keepalive.js";
import { TlsRules, type TlsSettings } from "../tls/tls.js";
import { Channel, type ChannelMemory } from "./channel.js";
import {
  LIMIT,
  LISTENING,
  type LogLine,
  OPEN,
  type Opening,
  type Order,
  type PortRules,
} from "./protocol.js";
import { SocketRelay } from "./socket-relay.js";

export class IoThread {
  private readonly channel: Channel;
  private readonly logger: Logger;
  private readonly servers = new Map<number, Server>();
  private readonly listeners = new Map<number, RpcListener>();
  private readonly relays = new Map<number, SocketRelay>();
  private lastId = 0;
  /** The handshakes that wait. Their sockets count as undecided, which limits their number and their wait. */
  private readonly handshakes = new Ring<() => boolean>();

  /** @param parent receives the orders, and takes the log lines */
  constructor(parent: MessagePort, memory: ChannelMemory) {
    this.channel = new Channel(
      memory,
      (kind, id, bytes, start, end) => this.relays.get(id)?.receive(kind, bytes, start, end),
      // Tests run both ends in one thread.
      !isMainThread,
    );
    const logAt =
      (level: LogLine["level"]): Logger["warn"] =>
      (message, fields) =>
        parent.postMessage({ level, message, fields } satisfies LogLine);
    this.logger = { ...SILENT, warn: logAt("warn"), error: logAt("error") };
    parent.on("message", (order: Order) => this.obey(order));
    const trimming = setInterval(trimOutputPools, BUDGETS.sweepMs);
    parent.once("close", () => clearInterval(trimming));
  }

  private obey(order: Order): void {
    const { port } = order;
    if (order.kind === "listen") this.servers.set(port, this.listen(port, order.fd, order.counts));
    else if (order.kind === "serve") this.listeners.set(port, this.listenerOf(port, order.rules));
    else if (order.kind === "reload") this.listeners.get(port)!.setTls(rulesOf(order.tls));
    else {
      this.servers.get(port)!.close();
      void this.listeners.get(port)?.close();
      Atomics.sub(order.counts, LISTENING, 1);
      Atomics.notify(order.counts, LISTENING);
    }
  }

  private listen(port: number, fd: number, counts: Int32Array): Server {
    const logDrop = dropLogger(this.logger);
    const server = createServer({ noDelay: true }, (socket) => {
      socket.once("close", () => Atomics.sub(counts, OPEN, 1));
      const isFull = Atomics.add(counts, OPEN, 1) >= Atomics.load(counts, LIMIT);
      if (isFull) logDrop(socket.remoteAddress, Atomics.load(counts, LIMIT));
      const listener = this.listeners.get(port);
      if (isFull || listener === undefined) socket.destroy();
      else listener.accept(withTcpKeepalive(socket));
    });
    // Until then, an error ends the thread.
    server.once("listening", () =>
      server.on("error", (error) => this.logger.error("listener failed", { error: error.message })),
    );
    return server.listen({ fd }, BUDGETS.listenBacklog);
  }

  private listenerOf(port: number, { tls, alsoPlain, hasRpc }: PortRules): RpcListener {
    return new RpcListener({
      handover: {
        hasRpc,
        onHandshake: () => {},
        toRpc: (socket, first, hasAlpn) => this.relay(socket, port, hasAlpn ? "h2" : "grpc", first),
        toHttp: (socket) => this.relay(socket, port, "http/1.1"),
      },
      tls: tls && rulesOf(tls),
      alsoPlain,
      paceHandshake: (begin) => {
        this.handshakes.push(begin);
        if (this.handshakes.length === 1) setImmediate(this.beginHandshake);
      },
      logger: this.logger,
    });
  }

  private readonly beginHandshake = (): void => {
    const { handshakes } = this;
    while (handshakes.length > 0 && !handshakes.shift()!());
    if (handshakes.length > 0) setImmediate(this.beginHandshake);
  };

  private relay(socket: Socket, port: number, protocol: Opening["protocol"], first?: Buffer): void {
    const id = ++this.lastId;
    const relay = new SocketRelay(this.channel, id, socket, protocol);
    this.relays.set(id, relay);
    socket.once("close", () => this.relays.delete(id));
    relay.open(port, first);
  }
}

/** The contents of the files have arrived as plain byte arrays. */
function rulesOf(settings: TlsSettings): TlsRules {
  const revived = Object.entries(settings).map(([name, value]) => [
    name,
    value instanceof Uint8Array ? Buffer.from(value) : value,
  ]);
  return new TlsRules(Object.fromEntries(revived));
}
