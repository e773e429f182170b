// The client's side of TLS: as node:tls does it, except that a server's certificate which OpenSSL refuses gets a second look by Go's
// rules (certificate-path.ts).

import { X509Certificate } from "node:crypto";
import { type ConnectionOptions, connect, type DetailedPeerCertificate, type TLSSocket } from "node:tls";
import { errorCode } from "#base";
import { isGoodDespite, Usage } from "./certificate-path.js";

export interface DialOptions extends ConnectionOptions {
  /** What `secureContext` trusts. Without it OpenSSL's answer is final. */
  readonly authorities?: (() => readonly X509Certificate[]) | undefined;
}

/** Where node:tls asks for the result of OpenSSL's verification, after the handshake and before anything is sent. */
interface Verifier {
  verifyError(): Error | null | undefined;
}

export function dialTls(options: DialOptions): TLSSocket {
  const socket = connect(options);
  const { authorities } = options;
  if (authorities === undefined) return socket;
  // Each address of a host that is tried gets a new handle, so the final one exists only after "connect".
  if (options.socket === undefined) socket.once("connect", () => lookTwice(socket, authorities));
  else lookTwice(socket, authorities);
  return socket;
}

function lookTwice(socket: TLSSocket, authorities: () => readonly X509Certificate[]): void {
  const verifier = (socket as TLSSocket & { readonly _handle?: Partial<Verifier> | null })._handle;
  // Other runtimes than Node have no such place. OpenSSL's answer is final there.
  if (verifier?.verifyError === undefined) return;
  const ask = verifier.verifyError.bind(verifier);
  verifier.verifyError = () => {
    const fault = ask();
    if (!fault) return fault;
    const shown = certificatesOf(socket.getPeerCertificate(true));
    return isGoodDespite(errorCode(fault) ?? "", shown, authorities, Usage.Server) ? null : fault;
  };
}

/** The certificates that a server has sent, its own first. On this side `getPeerX509Certificate` would take it out of the session, and
 *  node:tls compares its names next. */
function certificatesOf(own: DetailedPeerCertificate): X509Certificate[] {
  const found: X509Certificate[] = [];
  const seen = new Set<DetailedPeerCertificate>();
  // A root is its own issuer.
  for (let one = own; one?.raw !== undefined && !seen.has(one); one = one.issuerCertificate) {
    seen.add(one);
    found.push(new X509Certificate(one.raw));
  }
  return found;
}
