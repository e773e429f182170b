// The server's side of a TLS handshake, on a socket that was accepted before. The server of node:tls does the same, but it cannot trust
// an intermediate authority alone, sends the authorities of clients along with its certificate, and does not say whose handshake
// has failed.

import type { Socket } from "node:net";
import { type SecureContext, TLSSocket } from "node:tls";
import type { ServerTls } from "./tls.js";
import { certificateFault, refusalText } from "./tls-errors.js";

/** The result of OpenSSL's verification, which node:tls gives to its own server only. */
interface Verifier {
  verifyError(): Error | null | undefined;
}

export interface HandshakeEnd {
  /** @param fault what is wrong with the client's certificate */
  onSecure(socket: TLSSocket, fault: string | undefined): void;
  /** The client has given up, or the two do not agree. The socket is closed. */
  onFailure(reason: string): void;
}

/** Calls one of the two callbacks once. The owner of `socket` limits the time. */
export function beginHandshake(
  socket: Socket,
  rules: ServerTls,
  protocols: string[],
  { onSecure, onFailure }: HandshakeEnd,
): void {
  const { context, clientAuthorities } = rules;
  const secured = new TLSSocket(socket, {
    isServer: true,
    secureContext: context,
    requestCert: clientAuthorities !== undefined,
    rejectUnauthorized: clientAuthorities !== undefined,
    ALPNProtocols: protocols,
  });
  if (clientAuthorities !== undefined) secured.setKeyCert(clientAuthorities satisfies SecureContext);
  let isOver = false;
  const fail = (reason: string): void => {
    if (!isOver) onFailure(reason);
    isOver = true;
  };
  secured.on("error", (error) => fail(refusalText(error)));
  // Of errors after the handshake only this event tells.
  secured.on("_tlsError", () => secured.destroy());
  // Clients that use node:tls as it is send no alert when they do not accept a certificate.
  secured.once("close", () =>
    fail("EOF: the client closed the connection during the TLS handshake; it may not trust this certificate"),
  );
  secured.once("secure", () => {
    isOver = true;
    const fault = clientAuthorities === undefined ? undefined : verifierOf(secured).verifyError();
    onSecure(secured, fault ? certificateFault(fault) : undefined);
  });
}

function verifierOf(socket: TLSSocket): Verifier {
  return (socket as TLSSocket & { readonly ssl: Verifier }).ssl;
}
