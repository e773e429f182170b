// The server side of a TLS handshake, on a socket that has already been accepted. Node's TLS server is not
// used, because it cannot trust an intermediate CA without its root, it sends the client CAs along with its
// own certificate, and it does not report whose handshake failed.

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { errorText } from "#base";
import {
  clientVerificationError,
  closeOnTlsError,
  onServerHandshake,
  trustClientCas,
} from "../node-internals.js";
import type { ServerTls } from "./tls.js";
import { certificateFault, rejectionText } from "./tls-errors.js";

/** Clients that use node:tls, ours included, send no alert when they reject a certificate. */
const CLOSED =
  "EOF: the client closed the connection during the TLS handshake; it may not trust this certificate";

export interface HandshakeEnd {
  /** @param fault OpenSSL's objection to the client's certificate, which `ServerTls.check` must judge */
  onSecure(socket: TLSSocket, fault: string | undefined): void;
  /** The client gave up, or the two sides could not agree. The socket is closed. */
  onFailure(reason: string): void;
}

/** Calls exactly one of the two callbacks. The owner of `socket` is responsible for the timeout. */
export function beginHandshake(
  socket: Socket,
  rules: ServerTls,
  protocols: string[],
  { onSecure, onFailure }: HandshakeEnd,
): void {
  const { context, clientAuthorities } = rules;
  const isMutual = clientAuthorities !== undefined;
  const secured = new TLSSocket(socket, {
    isServer: true,
    secureContext: context,
    requestCert: isMutual,
    rejectUnauthorized: isMutual,
    ALPNProtocols: protocols,
  });
  if (isMutual) trustClientCas(secured, clientAuthorities);
  let isOver = false;
  const fail = (reason: string): void => {
    if (!isOver) onFailure(reason);
    isOver = true;
  };
  secured.on("error", (error) => fail(rejectionText(error)));
  closeOnTlsError(secured);
  secured.once("close", () => fail(CLOSED));
  onServerHandshake(secured, () => {
    let objection: Error | undefined;
    try {
      objection = isMutual ? clientVerificationError(secured) : undefined;
    } catch (error) {
      secured.destroy();
      return fail(`the certificate cannot be checked: ${errorText(error)}`);
    }
    isOver = true;
    onSecure(secured, objection && certificateFault(objection));
  });
}
