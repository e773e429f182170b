// A TCP port from which the I/O threads accept. Each has its own descriptor of the listening socket, and the kernel
// gives a connection to whichever asks first. Until the port is served, connections wait in the kernel's backlog.

import { randomBytes } from "node:crypto";
import { type Handover, handoverTo, type Servers } from "../net/handover.js";
import type { TlsRules, TlsSettings } from "../tls/tls.js";
import { LIMIT, LISTENING, type Order } from "./protocol.js";

const TICKET_KEYS_BYTES = 48;
/** How long a close waits for each thread, which may still be starting. */
const CLOSE_MS_MAX = 2000;
const LIMIT_MAX = 2 ** 31 - 1;

export class ThreadedPort {
  /** Set by `serve`. */
  handover: Handover | undefined;
  isClosed = false;
  private isListening = false;
  private readonly counts = new Int32Array(new SharedArrayBuffer(12));

  /**
   * @param number its name among the threads
   * @param port its TCP port
   * @param threads for each thread, the function that sends it an order, and the descriptor that it will own
   */
  constructor(
    private readonly number: number,
    readonly port: number,
    private readonly connectionsMax: number,
    private readonly threads: readonly { readonly tell: (order: Order) => void; readonly fd: number }[],
    private readonly closeDescriptor: (fd: number) => void,
  ) {
    this.limitConnections(connectionsMax);
  }

  /** Sets a limit on the connections of all threads together, which applies if it is below that of the constructor. */
  limitConnections(count: number): void {
    Atomics.store(this.counts, LIMIT, Math.min(count, this.connectionsMax, LIMIT_MAX));
  }

  /** The options are those of `RpcListener`. */
  serve(options: Servers & { readonly tls?: TlsRules | undefined; readonly alsoPlain?: boolean }): void {
    const { tls, alsoPlain = false } = options;
    this.handover = handoverTo(options);
    const rules = { tls: tls && settingsOf(tls), alsoPlain, hasRpc: this.handover.hasRpc };
    this.tellAll({ kind: "serve", port: this.number, rules });
    this.listen();
  }

  /** Begins to accept. Until `serve` is called, each connection is closed at once. */
  listen(): void {
    if (this.isListening || this.isClosed) return;
    this.isListening = true;
    Atomics.store(this.counts, LISTENING, this.threads.length);
    for (const { tell, fd } of this.threads)
      tell({ kind: "listen", port: this.number, fd, counts: this.counts });
  }

  setTls(rules: TlsRules): void {
    this.tellAll({ kind: "reload", port: this.number, tls: settingsOf(rules) });
  }

  /** Stops listening. Connections that have been handed to a server stay open, and the others are closed. */
  async close(): Promise<void> {
    const { counts, isClosed } = this;
    this.isClosed = true;
    if (!isClosed && this.isListening) this.tellAll({ kind: "close", port: this.number, counts });
    else if (!isClosed) for (const { fd } of this.threads) this.closeDescriptor(fd);
    // The address can be bound again only when every thread has closed its descriptor.
    for (let left = Atomics.load(counts, LISTENING); left > 0; left = Atomics.load(counts, LISTENING))
      if ((await Atomics.waitAsync(counts, LISTENING, left, CLOSE_MS_MAX).value) === "timed-out") return;
  }

  private tellAll(order: Order): void {
    for (const { tell } of this.threads) tell(order);
  }
}

/** All threads get the same keys, so that each can resume the sessions of the others. */
function settingsOf({ settings }: TlsRules): TlsSettings {
  return { ...settings, ticketKeys: randomBytes(TICKET_KEYS_BYTES) };
}
