// Opens the connections of the S3 client: with our CAs, and through the proxy that HTTPS_PROXY or HTTP_PROXY
// names. The SDK supports neither variable, and Node does so only from version 24 on.
//
// With a proxy there are two routes to a server: the tunnel, which is tried first, and a direct connection.
// Machines often have a proxy for the internet in their environment, and an S3 server next to them that is missing
// from NO_PROXY. Some proxies grant every tunnel before they dial, or present their own certificate in it, and a
// bucket's policy may admit only one of the routes. So the route in use is kept until it provides no connection,
// the server never responds on it, or the client reports that a request was rejected on it.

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
import { type Clock, errorCode, errorText } from "#base";
import { trustOptions } from "#rpc";
import { SILENCE_MS } from "./deadlines.js";
import { proxyFor, type Settings } from "./s3-settings.js";

/** How long the first of the two routes may take to provide a connection. */
const TUNNEL_MS = 10_000;

/** How long a server may take for its first response in a tunnel. It leaves time for the other route. */
const FIRST_RESPONSE_MS = SILENCE_MS / 3;

export class S3Connections {
  /** Given only options, the SDK would send large bodies through an agent of its own, without them. */
  readonly agents = { httpAgent: this.agent(false), httpsAgent: this.agent(true) };
  /** Counts the tunnels that ended before the server had responded. */
  deadTunnels = 0;
  /** Counts how often a route was left because a request was rejected on it. */
  rejectedRoutes = 0;
  private prefersDirect = false;
  /** Whether a connection is direct. It has only the connections to which a proxy applies. */
  private readonly routes = new WeakMap<Duplex, boolean>();
  private hasTwoRoutes = false;
  /** The servers that have responded in a tunnel. */
  private readonly reached = new Set<string>();
  private readonly connecting = new Set<{ destroy(error: Error): void }>();
  private extraCa: string | undefined;
  private context: SecureContext | undefined;
  private isClosed = false;

  constructor(
    private readonly env: Settings,
    private readonly clock: Clock,
  ) {}

  /** Makes new connections trust these CAs, in PEM, in addition to the system's. */
  trust(extraCa: string | undefined): void {
    if (extraCa !== this.extraCa) this.context = undefined;
    this.extraCa = extraCa;
  }

  /**
   * Makes the next request take the other route. Returns false if there is only one.
   * @param rejectedRoutes its value before the request, so that concurrent requests change the route only once
   */
  leaveRoute(rejectedRoutes: number): boolean {
    if (!this.hasTwoRoutes) return false;
    if (rejectedRoutes === this.rejectedRoutes) {
      this.rejectedRoutes++;
      this.prefer(!this.prefersDirect);
    }
    return true;
  }

  /** Makes the next request open a new connection, and so resolve the server's name again. */
  closeIdle(): void {
    for (const socket of this.idleSockets()) socket.destroy();
  }

  close(): void {
    this.isClosed = true;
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
    // The agent's own listener has run by then, and has put the connection into its pool.
    agent.on("free", () => this.closeIdleOfOtherRoute());
    return Object.assign(agent, { createConnection });
  }

  private prefer(isDirect: boolean): void {
    if (isDirect === this.prefersDirect) return;
    this.prefersDirect = isDirect;
    this.closeIdleOfOtherRoute();
  }

  private closeIdleOfOtherRoute(): void {
    for (const socket of this.idleSockets())
      if (this.routes.get(socket) === !this.prefersDirect) socket.destroy();
  }

  private idleSockets(): Socket[] {
    return Object.values(this.agents).flatMap(({ freeSockets }) =>
      Object.values(freeSockets).flatMap((sockets) => sockets ?? []),
    );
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
    const secured = (socket: Socket): Socket => (isTls ? withTls(socket, this.tlsOptions(host)) : socket);
    if (proxy === undefined) return secured(await this.direct(host, port));
    this.hasTwoRoutes = true;
    if (this.prefersDirect) {
      try {
        return this.watched(secured(await this.direct(host, port, TUNNEL_MS)), false);
      } catch (error) {
        if (this.isClosed) throw error;
        this.prefer(false);
      }
    }
    try {
      const target = `${isIPv6(host) ? `[${host}]` : host}:${port}`;
      return this.watched(this.withFirstDeadline(secured(await this.tunnel(proxy, target)), target), true);
    } catch (proxyError) {
      if (this.isClosed) throw proxyError;
      const socket = await this.direct(host, port).catch((error: unknown) => {
        // The proxy's URL is left out, because it may contain a password.
        const failure = new Error(
          `cannot reach ${host} through the proxy of ${isTls ? "HTTPS" : "HTTP"}_PROXY ` +
            `(${errorText(proxyError)}), nor directly (${errorText(error)})`,
        );
        // The SDK decides by the code whether to retry.
        throw Object.assign(failure, { code: errorCode(error) });
      });
      this.prefer(true);
      return this.watched(secured(socket), false);
    }
  }

  /**
   * Ends a tunnel to a server that has never responded in one. A command would otherwise spend its only deadline
   * there. Once a tunnel has been given up, later ones get the whole deadline, because the server may just be slow.
   */
  private withFirstDeadline(socket: Socket, target: string): Socket {
    if (this.deadTunnels > 0 || this.reached.has(target)) return socket;
    const timer = this.clock.setTimer(FIRST_RESPONSE_MS, () => {
      if (!this.reached.has(target)) socket.destroy(new Error(`${target} did not respond through the proxy`));
    });
    return socket
      .once("data", () => this.reached.add(target))
      .once("close", () => this.clock.clearTimer(timer));
  }

  /** Makes the next connection take the other route first, if this one ends before the server has responded. */
  private watched(socket: Socket, isTunnel: boolean): Socket {
    this.routes.set(socket, !isTunnel);
    const { bytesRead } = socket;
    let isJudged = false;
    const judge = (): void => {
      if (!isJudged && socket.bytesRead === bytesRead) {
        this.prefer(isTunnel);
        if (isTunnel) this.deadTunnels++;
      }
      isJudged = true;
    };
    return socket.once("end", judge).once("error", judge).once("close", judge);
  }

  private async direct(host: string, port: number, timeoutMs = SILENCE_MS): Promise<Socket> {
    const socket = connect({ host, port, noDelay: true });
    const timer = setTimeout(() => socket.destroy(new Error(`${host} did not respond`)), timeoutMs);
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
    const timer = setTimeout(() => request.destroy(new Error("it did not respond")), TUNNEL_MS);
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
