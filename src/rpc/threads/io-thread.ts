// What an I/O thread does. It gets accepted TCP sockets from the main thread, and treats them with the same listener as
// the main thread would: protocol detection, TLS handshakes, certificate checks and their deadlines. It knows no HTTP.

import type { Socket } from "node:net";
import { isMainThread, type MessagePort } from "node:worker_threads";
import { type Logger, SILENT } from "#base";
import { BUDGETS } from "../budgets.js";
import { trimOutputPools } from "../http2/output-buffer.js";
import { TCP_SOCKETS } from "../http2/reset-socket.js";
import { RpcListener } from "../net/listener.js";
import { TlsRules, type TlsSettings } from "../tls/tls.js";
import { Channel, type ChannelMemory } from "./channel.js";
import type { LogLine, Opening, Order, PortRules } from "./protocol.js";
import { SocketRelay } from "./socket-relay.js";

export class IoThread {
  private readonly channel: Channel;
  private readonly logger: Logger;
  private readonly listeners = new Map<number, RpcListener>();
  private readonly relays = new Map<number, SocketRelay>();
  private readonly relayOf = new WeakMap<Socket, SocketRelay>();

  /** @param parent receives the orders, and takes the log lines */
  constructor(parent: MessagePort, memory: ChannelMemory) {
    this.channel = new Channel(
      memory,
      (kind, id, bytes, start, end) => this.relays.get(id)?.receive(kind, bytes, start, end),
      // Tests run both ends in one thread.
      !isMainThread,
    );
    this.logger = {
      ...SILENT,
      warn: (message, fields) => parent.postMessage({ message, fields } satisfies LogLine),
    };
    parent.on("message", (order: Order) => this.obey(order));
    const trimming = setInterval(trimOutputPools, BUDGETS.sweepMs);
    parent.once("close", () => clearInterval(trimming));
  }

  private obey(order: Order): void {
    if (order.kind === "serve") return void this.listeners.set(order.port, this.listenerOf(order.rules));
    const listener = this.listeners.get(order.port)!;
    if (order.kind === "accept") this.accept(listener, order.id, order.socket);
    else if (order.kind === "reload") listener.setTls(rulesOf(order.tls));
    else void listener.close();
  }

  private listenerOf({ tls, alsoPlain, hasRpc }: PortRules): RpcListener {
    const open = (socket: Socket, protocol: Opening["protocol"], first?: Buffer): void =>
      this.relayOf.get(TCP_SOCKETS.get(socket) ?? socket)!.open(socket, protocol, first);
    return new RpcListener({
      handover: {
        hasRpc,
        onHandshake: () => {},
        toRpc: (socket, first, hasAlpn) => open(socket, hasAlpn ? "h2" : "grpc", first),
        toHttp: (socket) => open(socket, "http/1.1"),
      },
      tls: tls && rulesOf(tls),
      alsoPlain,
      logger: this.logger,
    });
  }

  private accept(listener: RpcListener, id: number, socket: Socket): void {
    const relay = new SocketRelay(this.channel, id, socket);
    this.relays.set(id, relay);
    this.relayOf.set(socket, relay);
    socket.once("close", () => {
      this.relays.delete(id);
      relay.onClosed();
    });
    listener.accept(socket);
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
