// What the main thread and an I/O thread tell each other besides the bytes of connections (link.ts). Orders and log
// lines are rare, so they use `postMessage`.

import type { TlsSettings } from "../tls/tls.js";

/** How a port treats new connections. */
export interface PortRules {
  readonly tls: TlsSettings | undefined;
  readonly alsoPlain: boolean;
  readonly hasRpc: boolean;
}

/** The indexes in a port's shared counts: its open connections in all threads, their limit, and the threads that listen. */
export const OPEN = 0;
export const LIMIT = 1;
export const LISTENING = 2;

/** From the main thread, which numbers the ports. */
export type Order = { readonly port: number } & (
  | { readonly kind: "listen"; readonly fd: number; readonly counts: Int32Array }
  | { readonly kind: "serve"; readonly rules: PortRules }
  | { readonly kind: "reload"; readonly tls: TlsSettings }
  | { readonly kind: "close"; readonly counts: Int32Array }
);

/** From an I/O thread, which limits their rate. */
export interface LogLine {
  readonly level: "warn" | "error";
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>> | undefined;
}

/** What the main thread learns about a client that an I/O thread has accepted. */
export interface Opening {
  readonly port: number;
  /** "h2" is HTTP/2 by ALPN, whose requests need not be gRPC. */
  readonly protocol: "grpc" | "h2" | "http/1.1";
  readonly addresses: {
    readonly remoteAddress: string | undefined;
    readonly remotePort: number | undefined;
    readonly localAddress: string | undefined;
    readonly localPort: number | undefined;
  };
  readonly isEncrypted: boolean;
  /** The name in the client's verified certificate, if it has shown one. */
  readonly commonName: string | undefined;
}
