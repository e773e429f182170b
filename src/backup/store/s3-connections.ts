// Opens the connections of the S3 client: with our CAs, and through the proxy that HTTPS_PROXY or HTTP_PROXY
// names. The SDK supports neither variable.

import { once } from "node:events";
import {
  type ClientRequest,
  Agent as HttpAgent,
  request as httpRequest,
  type IncomingMessage,
} from "node:http";
import { Agent as HttpsAgent, request as httpsRequest } from "node:https";
import { connect, isIP, isIPv6, type Socket } from "node:net";
import { unescape as percentDecoded } from "node:querystring";
import type { Duplex } from "node:stream";
import {
  type ConnectionOptions,
  connect as connectTls,
  createSecureContext,
  rootCertificates,
  type SecureContext,
} from "node:tls";
import { trustOptions } from "#rpc";
import { SILENCE_MS } from "./deadlines.js";
import { TunnelError } from "./s3-failures.js";
import { proxyFor, type Settings } from "./s3-settings.js";

export class S3Connections {
  /** Given only options, the SDK would send large bodies through an agent of its own, without them. */
  readonly agents = { httpAgent: this.agent(false), httpsAgent: this.agent(true) };
  private readonly connecting = new Set<{ destroy(error: Error): void }>();
  private extraCa: string | undefined;
  private context: SecureContext | undefined;

  constructor(private readonly env: Settings) {}

  /** Makes new connections trust these CAs, in PEM, in addition to the system's. */
  trust(extraCa: string | undefined): void {
    if (extraCa !== this.extraCa) this.context = undefined;
    this.extraCa = extraCa;
  }

  /** Makes the next request open a new connection, and so resolve the server's name again. */
  closeIdle(): void {
    for (const { freeSockets } of Object.values(this.agents))
      for (const socket of Object.values(freeSockets).flat()) socket?.destroy();
  }

  close(): void {
    for (const attempt of this.connecting) attempt.destroy(new Error("the connection was canceled"));
    for (const agent of Object.values(this.agents)) agent.destroy();
  }

  private agent(isTls: boolean): HttpAgent {
    const createConnection = (
      { host, port }: { host: string; port: number | string },
      done: (error: unknown, socket?: Duplex) => void,
    ): void => {
      this.open(isTls, host, Number(port)).then((socket) => done(null, socket), done);
    };
    const agent = new (isTls ? HttpsAgent : HttpAgent)({ keepAlive: true });
    return Object.assign(agent, { createConnection });
  }

  /** The context is kept, because parsing the system's CAs blocks the event loop for milliseconds. */
  private tlsOptions(host: string): { host: string; servername: string; secureContext: SecureContext } {
    if (this.context === undefined) {
      const system = trustOptions(undefined);
      const ca = this.extraCa ? [system.ca ?? rootCertificates, this.extraCa].flat() : system.ca;
      this.context = createSecureContext({ ...system, ca });
    }
    return { host, servername: isIP(host) === 0 ? host : "", secureContext: this.context };
  }

  private async open(isTls: boolean, host: string, port: number): Promise<Socket> {
    const proxy = proxyFor(this.env, isTls, host, port);
    const target = `${isIPv6(host) ? `[${host}]` : host}:${port}`;
    const plain =
      proxy === undefined
        ? await this.direct(host, port)
        : await this.tunnel(proxy, target).catch((error: unknown) => {
            throw new TunnelError(host, isTls, error);
          });
    return isTls ? withTls(plain, this.tlsOptions(host)) : plain;
  }

  private async direct(host: string, port: number): Promise<Socket> {
    const socket = connect({ host, port, noDelay: true });
    const timer = setTimeout(() => socket.destroy(new Error(`${host} did not respond`)), SILENCE_MS);
    await this.connected(socket).finally(() => clearTimeout(timer));
    return socket;
  }

  private async tunnel(proxy: string, target: string): Promise<Socket> {
    const url = new URL(proxy.includes("://") ? proxy : `http://${proxy}`);
    const login = Buffer.from(percentDecoded(`${url.username}:${url.password}`)).toString("base64");
    const headers = { host: target, ...(url.username !== "" && { "proxy-authorization": `Basic ${login}` }) };
    const options = { method: "CONNECT", path: target, headers, agent: false };
    const origin = `${url.protocol}//${url.host}`;
    const request =
      url.protocol === "https:"
        ? httpsRequest(origin, { ...options, ...this.tlsOptions(url.hostname.replace(/[[\]]/g, "")) })
        : httpRequest(origin, options);
    const timer = setTimeout(() => request.destroy(new Error("it did not respond")), SILENCE_MS);
    const connected = this.connected(request.end()).finally(() => clearTimeout(timer));
    const [{ statusCode, statusMessage }, socket] = (await connected) as [IncomingMessage, Socket];
    if (statusCode === 200) return socket.setNoDelay();
    socket.destroy();
    throw new Error(`it responded with ${statusCode} ${statusMessage}`);
  }

  private async connected(attempt: Socket | ClientRequest): Promise<unknown[]> {
    this.connecting.add(attempt);
    try {
      return await once(attempt, "connect");
    } finally {
      this.connecting.delete(attempt);
    }
  }
}

/**
 * Starts the handshake only after the request has got the socket. Node 26 fails a request whose socket has unread
 * bytes at that moment, such as a prompt response to the handshake.
 */
function withTls(socket: Socket, options: ConnectionOptions): Socket {
  Object.assign(socket, { connecting: true });
  setImmediate(() => {
    Object.assign(socket, { connecting: false });
    if (!socket.destroyed) socket.emit("connect");
  });
  return connectTls({ socket, ...options });
}
