// Serves gRPC, HTTP/1.1 and TLS on one port. The first bytes of a connection select the protocol: a TLS
// record starts a handshake, the HTTP/2 preface goes to the gRPC server, and anything else goes to the
// HTTP/1.1 server. After a TLS handshake, ALPN selects the protocol, or the first bytes do if the client did
// not use ALPN. A client that offers h2 need not be a gRPC client, so as in etcd, requests with other content
// types go to the HTTP server (http-bridge.ts).
//
// A connection that does not reveal its protocol or finish its handshake within `handshakeMs` is closed
// (undecided.ts).

import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { type Clock, errorText, LimitedLog, type Logger, NODE_CLOCK, SILENT } from "#base";
import { remoteName } from "../http2/connection.js";
import { PREFACE } from "../http2/protocol.js";
import { TCP_SOCKETS } from "../http2/reset-socket.js";
import { beginHandshake } from "../tls/handshake.js";
import { OpenConnections } from "../tls/open-connections.js";
import { type ServerTls, takeChain } from "../tls/tls.js";
import { readableRequest } from "./bare-line-feeds.js";
import { BoundPort, type ListenAddress } from "./bound-port.js";
import { type Handover, handoverTo, type Servers } from "./handover.js";
import { goaway, reject, TLS_EXPECTED } from "./rejection.js";
import { Undecided } from "./undecided.js";

export interface ListenerOptions extends Servers {
  /** Gets the connections instead of those servers. */
  readonly handover?: Handover;
  /** Enables TLS with these rules. */
  readonly tls?: ServerTls;
  /** Also accepts plaintext connections on the same port. This is always the case without `tls`. */
  readonly alsoPlain?: boolean;
  /** Decides when a handshake begins, which by default is at once. `begin` returns false if the client has left. */
  readonly paceHandshake?: (begin: () => boolean) => void;
  /** Who connects to this port, for log messages. */
  readonly audience?: "client" | "peer";
  readonly clock?: Clock;
  readonly logger?: Logger;
}

/** The first byte of a TLS handshake record. */
const TLS_HANDSHAKE = 0x16;
/** The response to a client that speaks TLS to a plaintext port, so that it can report the mismatch. */
const BAD_REQUEST = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n";
const HTTP_TO_HTTPS = "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";

export class RpcListener {
  private readonly logger: Logger;
  private readonly handover: Handover;
  private bound: BoundPort | undefined;
  private readonly undecided: Undecided;
  private tls: ServerTls | undefined;
  /** The open connections that have shown a certificate. */
  private readonly verified = new OpenConnections(
    (shown) => this.tls?.withdrawalOf?.(shown),
    (socket, reason) => {
      this.noteRejected(remoteName(socket), socket.servername || "", reason);
      socket.destroy();
    },
  );
  private readonly log: LimitedLog;

  constructor(private readonly options: ListenerOptions) {
    const { clock = NODE_CLOCK, logger = SILENT } = options;
    this.logger = logger;
    this.undecided = new Undecided(clock);
    this.log = new LimitedLog(logger, clock);
    this.tls = options.tls;
    this.handover = options.handover ?? handoverTo(options);
  }

  /**
   * Replaces the certificate, CAs, revocation list and allowed names for new connections, and closes the open
   * ones whose certificate no longer authenticates. It has no effect on a plaintext port.
   */
  setTls(rules: ServerTls): void {
    if (this.tls === undefined) return;
    this.tls = rules;
    void this.verified.review();
  }

  /** Starts listening. Rejects if the address cannot be bound. */
  async listen(address: ListenAddress): Promise<void> {
    this.serve(await BoundPort.bind(address, this.logger));
  }

  /** Serves an address that is already bound. */
  serve(bound: BoundPort): void {
    this.bound = bound;
    bound.serve((socket) => this.accept(socket));
  }

  /** Serves a connection of which nothing has been read yet. */
  accept(socket: Socket): void {
    this.undecided.add(socket);
    this.sniff(socket, this.tls);
  }

  /** The actual port, which is useful if port 0 was requested. It is 0 for a Unix socket. */
  get port(): number {
    return this.bound?.port ?? 0;
  }

  /** Stops listening. Connections that have been handed to a server stay open, and the others are closed. */
  async close(): Promise<void> {
    this.undecided.destroyAll();
    await this.bound?.close();
  }

  /** Reads until the first bytes reveal the protocol. A silent connection costs only its socket. */
  private sniff(socket: Socket, tls: ServerTls | undefined): void {
    const { alsoPlain = false, paceHandshake = (begin) => begin() } = this.options;
    let seen: Buffer = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
      const isTls = tls !== undefined && seen[0] === TLS_HANDSHAKE;
      const compared = Math.min(seen.length, PREFACE.length);
      const mayBeHttp2 = !isTls && PREFACE.compare(seen, 0, compared, 0, compared) === 0;
      if (mayBeHttp2 && compared < PREFACE.length) return;
      const isHttp1 = !mayBeHttp2 && seen[0] !== TLS_HANDSHAKE && (tls === undefined || alsoPlain);
      const request = isHttp1 ? readableRequest(seen) : seen;
      if (request === undefined) return;
      socket.removeListener("data", onData);
      if (tls !== undefined && !isTls && !alsoPlain) return this.rejectPlaintext(socket, mayBeHttp2);
      if (mayBeHttp2) return this.toRpc(socket, seen, false);
      if (!isTls && seen[0] === TLS_HANDSHAKE) {
        socket.end(BAD_REQUEST);
        return;
      }
      socket.pause();
      socket.unshift(request);
      if (isTls) paceHandshake(() => this.startTls(socket, tls));
      else this.toHttp(socket);
    };
    socket.on("data", onData);
  }

  /** Rejects a client that does not speak TLS, and gives the reason in the client's own protocol. */
  private rejectPlaintext(socket: Socket, speaksHttp2: boolean): void {
    this.noteRejected(remoteName(socket), "", "tls: first record does not look like a TLS handshake");
    socket.end(speaksHttp2 ? goaway(TLS_EXPECTED) : HTTP_TO_HTTPS);
  }

  private startTls(socket: Socket, rules: ServerTls): boolean {
    if (socket.destroyed) return false;
    const remote = remoteName(socket);
    const protocols = this.handover.hasRpc ? ["h2", "http/1.1"] : ["http/1.1"];
    beginHandshake(socket, rules, protocols, {
      onFailure: (reason) => this.noteRejected(remote, "", reason),
      onSecure: (secured, fault) => {
        this.undecided.settle(socket);
        this.undecided.add(secured);
        TCP_SOCKETS.set(secured, socket);
        Promise.resolve()
          .then(() => rules.check(secured, fault))
          // A malformed certificate must not crash the process.
          .catch((error: unknown) => `the certificate cannot be checked: ${errorText(error)}`)
          .then((rejection) => this.onChecked(secured, rules, rejection));
      },
    });
    return true;
  }

  private onChecked(socket: TLSSocket, rules: ServerTls, fault: string | undefined): void {
    if (socket.destroyed) return;
    const shown = takeChain(socket);
    // The files may have changed during the handshake.
    const isStale = rules !== this.tls && shown !== undefined;
    const rejection = fault ?? (isStale ? this.tls?.withdrawalOf?.(shown) : undefined);
    if (rejection !== undefined) {
      this.noteRejected(remoteName(socket), socket.servername || "", rejection);
      return reject(socket, rejection);
    }
    this.handover.onHandshake();
    socket.authorized = rules.clientAuthorities !== undefined;
    if (shown !== undefined) this.verified.add(socket, shown);
    if (socket.alpnProtocol === "h2") this.toRpc(socket, undefined, true);
    else if (socket.alpnProtocol === "http/1.1") this.toHttp(socket);
    else this.sniff(socket, undefined);
  }

  private toRpc(socket: Socket, first: Buffer | undefined, hasAlpn: boolean): void {
    this.undecided.settle(socket);
    this.handover.toRpc(socket, first, hasAlpn);
  }

  private toHttp(socket: Socket): void {
    this.undecided.settle(socket);
    this.handover.toHttp(socket);
  }

  private noteRejected(remote: string, serverName: string, error: string): void {
    const { audience = "client" } = this.options;
    this.log.warn(`rejected connection on ${audience} endpoint`, () => ({
      "remote-addr": remote,
      "server-name": serverName,
      error,
    }));
  }
}
