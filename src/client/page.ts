// Pages that members serve over HTTP beside gRPC, such as /metrics.

import { get as getPlain, type IncomingMessage } from "node:http";
import { get as getSecure } from "node:https";
import type { TLSSocket } from "node:tls";
import { ADDRESSES, dialTls } from "#rpc";
import { parseEndpoint } from "./endpoint.js";
import { connectionOptions } from "./tls.js";
import type { TlsOptions } from "./transport.js";

export interface Page {
  readonly text: string;
  /** The member's clock, in whole seconds, as milliseconds since 1970; 0: not told. */
  readonly clockMs: number;
  /** When the member's certificate ends, in milliseconds since 1970; undefined without TLS. */
  readonly certificateEndsMs: number | undefined;
}

/**
 * Rejects with the system's error, or if the member does not respond with the page.
 * @param timeoutMs limits the whole request, including the TLS handshake and the body; 0 means no limit
 */
export function fetchPage(
  endpoint: string,
  path: string,
  tls: TlsOptions | undefined,
  timeoutMs = 0,
): Promise<Page> {
  const target = parseEndpoint(endpoint, tls !== undefined);
  const isUnix = target.kind === "unix";
  const address = isUnix
    ? { socketPath: target.path }
    : { host: target.host, port: target.port, ...ADDRESSES.socketOptions };
  const options = { ...address, path };
  return new Promise((resolve, reject) => {
    const dial = () =>
      dialTls({ ...(isUnix ? { path: target.path } : address), ...connectionOptions(target, tls) });
    const request = target.tls
      ? getSecure({ ...options, createConnection: dial })
      : getPlain({ ...options, agent: false });
    const expire = (): void => {
      reject(new Error(`no response within ${timeoutMs / 1000} s`));
      request.destroy();
    };
    const timer = timeoutMs > 0 ? setTimeout(expire, timeoutMs) : undefined;
    request.on("close", () => clearTimeout(timer));
    request.on("error", reject);
    request.on("response", (response) => {
      readPage(response).then(resolve, reject);
    });
  });
}

async function readPage(response: IncomingMessage): Promise<Page> {
  const certificate = (response.socket as Partial<TLSSocket>).getPeerCertificate?.();
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) text += chunk;
  // A member that rejects the connection, for example because of the client certificate, says why.
  if (response.statusCode === 401) throw new Error(`HTTP status 401: ${response.statusMessage}`);
  if (response.statusCode !== 200) throw new Error(`HTTP status ${response.statusCode}`);
  return {
    text,
    clockMs: Date.parse(response.headers.date ?? "") || 0,
    certificateEndsMs: certificate === undefined ? undefined : Date.parse(certificate.valid_to),
  };
}
