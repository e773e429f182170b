// Fetches the plain HTTP pages that a member serves on its client port, such as /metrics, with the client's
// TLS options. The result also has the member's clock and certificate expiry, which `etcdctl doctor` checks.

import type { IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { ADDRESSES, dialTls, observeLiveness, TLS_EXPECTED } from "#rpc";
import { parseEndpoint } from "./endpoint.js";
import { connectionOptions } from "./tls.js";
import type { TlsOptions } from "./transport.js";

/** An HTTP page of a member, such as `/metrics`, as `fetchPage` returns it. */
export interface Page {
  /** The body of the response. */
  readonly text: string;
  /**
   * The member's clock as Unix time in milliseconds, accurate to one second. It is 0 without a Date header.
   */
  readonly clockMs: number;
  /** When the member's certificate expires, as Unix time in milliseconds. Undefined without TLS. */
  readonly certificateEndsMs: number | undefined;
}

/**
 * Rejects on a network error, on a timeout, or if the status is not 200. That last error has the response
 * in `body`. Every error has `liveness`, which says whether anything runs at the endpoint.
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
    // Importing node:http loads Node's `fetch`, which takes half as long as loading the whole client.
    const request = target.tls
      ? process.getBuiltinModule("node:https").get({ ...options, createConnection: dial })
      : process.getBuiltinModule("node:http").get({ ...options, agent: false });
    const livenessAfter = observeLiveness(request);
    const fail = (error: Error): void => reject(Object.assign(error, { liveness: livenessAfter(error) }));
    const expire = (): void => {
      fail(new Error(`no response within ${timeoutMs / 1000} s`));
      request.destroy();
    };
    const timer = timeoutMs > 0 ? setTimeout(expire, timeoutMs) : undefined;
    request.on("close", () => clearTimeout(timer));
    request.on("error", fail);
    request.on("response", (response) => {
      readPage(response).then(resolve, fail);
    });
  });
}

async function readPage(response: IncomingMessage): Promise<Page> {
  const certificate = (response.socket as Partial<TLSSocket>).getPeerCertificate?.();
  let text = "";
  for await (const chunk of response.setEncoding("utf8")) text += chunk;
  // A member that rejects the connection, for example because of the client certificate, says why.
  if (response.statusCode === 401) throw new Error(`HTTP status 401: ${response.statusMessage}`);
  if (response.statusCode === 400 && text.includes("HTTP request to an HTTPS server"))
    throw new Error(TLS_EXPECTED);
  if (response.statusCode !== 200)
    throw Object.assign(new Error(`HTTP status ${response.statusCode}`), { body: text });
  return {
    text,
    clockMs: Date.parse(response.headers.date ?? "") || 0,
    certificateEndsMs: certificate === undefined ? undefined : Date.parse(certificate.valid_to),
  };
}
