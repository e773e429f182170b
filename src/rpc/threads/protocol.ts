// What the main thread and an I/O thread tell each other besides the bytes of connections (link.ts). These are rare,
// or carry a socket, so they use `postMessage`.

import type { Socket } from "node:net";
import type { TlsSettings } from "../tls/tls.js";

/** How a port treats new connections. */
export interface PortRules {
  readonly tls: TlsSettings | undefined;
  readonly alsoPlain: boolean;
  readonly hasRpc: boolean;
}

/** From the main thread, which numbers the ports and the connections. */
export type Order =
  | { readonly kind: "serve"; readonly port: number; readonly rules: PortRules }
  | { readonly kind: "reload"; readonly port: number; readonly tls: TlsSettings }
  | { readonly kind: "close"; readonly port: number }
  | { readonly kind: "accept"; readonly port: number; readonly id: number; readonly socket: Socket };

/** From an I/O thread, which logs only through a `LimitedLog`. */
export interface LogLine {
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>> | undefined;
}

/** What the main thread learns about a client that an I/O thread has accepted. */
export interface Opening {
  /** "h2" is HTTP/2 by ALPN, whose requests need not be gRPC. */
  readonly protocol: "grpc" | "h2" | "http/1.1";
  readonly addresses: Pick<Socket, "remoteAddress" | "remotePort" | "localAddress" | "localPort">;
  readonly isEncrypted: boolean;
  /** The name in the client's verified certificate, if it has shown one. */
  readonly commonName: string | undefined;
}
