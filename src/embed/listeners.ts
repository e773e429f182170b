// Binds a member's listen URLs, and connects each to what it serves: peers, clients or metrics. All addresses
// are bound before the data directory is touched, so a start that fails on a port changes nothing.
// Connections that arrive before the member serves them are queued (rpc/net/bound-port.ts).

import { once } from "node:events";
import { lstatSync, unlinkSync } from "node:fs";
import type { Server as HttpServer, RequestListener, ServerResponse } from "node:http";
import { connect } from "node:net";
import { errorCode, errorText, type Logger, NODE_CLOCK, withDeadline } from "#base";
import type { ServerCertificates } from "#certificates";
import { type EtcdConfig, isSecure, parseMemberUrl } from "#config";
import { DESCRIPTORS_RESERVED } from "#fairness";
import { openFilesMax } from "#observability";
import {
  BoundedHttpServer,
  BoundPort,
  type IoThreads,
  type ListenAddress,
  RpcListener,
  type RpcServer,
  ThreadedPort,
} from "#rpc";
import { hostUrl } from "./default-host.js";
import { IO_THREAD_FILES, startIoThreads } from "./io-threads.js";

/** The file descriptors that etcd keeps from client connections. Light clients may use some of them here. */
const FILES_RESERVED = 150;

export type Audience = "peers" | "clients" | "http clients" | "metrics";

interface Row {
  readonly audience: Audience;
  readonly url: string;
  /** Rows whose URLs differ only in the scheme share a port, which serves both schemes, as in etcd. */
  readonly bound: BoundPort | ThreadedPort;
}

/** URLs with port 0 never share an address, because each listener gets its own port. */
function isSameAddress(a: string, b: string): boolean {
  const [one, other] = [parseMemberUrl(a), parseMemberUrl(b)];
  if (one.scheme === other.scheme || (one.port === 0 && one.path === "")) return false;
  return one.host === other.host && one.port === other.port && one.path === other.path;
}

export class Listeners {
  private readonly serving: RpcListener[] = [];
  private readonly http = new Map<HttpServer, Audience>();
  private readonly interim: HttpServer[] = [];
  /** The HTTP responses that have not been sent completely. */
  private readonly responses = new Set<ServerResponse>();

  private constructor(
    private readonly rows: readonly Row[],
    readonly certificates: ServerCertificates,
    private readonly logger: Logger,
    private readonly threads: IoThreads | undefined,
    /** The number of client connections for which there are file descriptors. */
    readonly connectionsMax: number,
  ) {}

  /**
   * Binds every address.
   * @param withThreads whether I/O threads serve the TCP ports of clients
   * @throws Error in the form `listen tcp 127.0.0.1:2379: bind: address already in use`
   */
  static async bind(
    config: EtcdConfig,
    certificates: ServerCertificates,
    logger: Logger,
    withThreads = false,
  ): Promise<Listeners> {
    const wanted: readonly (readonly [Audience, readonly string[]])[] = [
      ["peers", config.listenPeerUrls],
      ["clients", config.listenClientUrls],
      ["http clients", config.listenClientHttpUrls],
      ["metrics", config.listenMetricsUrls],
    ];
    const rows: Row[] = [];
    const clientsMax = connectionsMax(withThreads ? IO_THREAD_FILES : 0);
    let threads: IoThreads | undefined;
    const reusePort = config.socketReusePort && canReusePort(logger);
    try {
      for (const [audience, urls] of wanted)
        for (const url of urls) {
          const twin = rows.find((row) => row.audience === audience && isSameAddress(row.url, url));
          const most = audience === "peers" ? Number.POSITIVE_INFINITY : clientsMax;
          let bound = twin?.bound ?? (await bindUrl(url, reusePort, logger, most));
          // Closing the main thread's copy of a Unix socket would remove its file.
          if (withThreads && isForClients(audience) && bound instanceof BoundPort && bound.port !== 0) {
            threads ??= startIoThreads(logger);
            bound = threads.take(bound, most);
          }
          rows.push({ audience, url, bound });
        }
    } catch (error) {
      for (const { bound } of rows) await bound.close();
      await threads?.close(0);
      throw error;
    }
    return new Listeners(rows, certificates, logger, threads, clientsMax);
  }

  /** Closes new connections to a port that has this many. Peers are exempt. */
  limitConnections(count: number): void {
    for (const { audience, bound } of this.rows) if (audience !== "peers") bound.limitConnections(count);
  }

  /** Returns the port of the n-th listener of an audience. This is useful for URLs with port 0. */
  port(audience: Audience, n: number): number {
    return this.rows.filter((row) => row.audience === audience)[n].bound.port;
  }

  /**
   * Returns the URLs to advertise, with the real port instead of port 0 and this host instead of a wildcard.
   */
  urls(audience: Audience): string[] {
    const rows = this.rows.filter((row) => row.audience === audience);
    const urls = rows.map(({ url, bound }) => url.trim().replace(/:0$/, `:${bound.port}`));
    return urls.map((url) => hostUrl(url) ?? url);
  }

  /** Starts serving an audience, beginning with the connections that were queued. */
  serve(audience: Audience, rpc: RpcServer | undefined, http: HttpServer | undefined): void {
    // The peer module closes its own connections.
    if (audience !== "peers" && http !== undefined) {
      this.http.set(http, audience);
      http.on("request", (_, response) => {
        this.responses.add(response);
        response.once("close", () => this.responses.delete(response));
      });
    }
    const certificates = audience === "peers" ? this.certificates.peers : this.certificates.clients;
    const rows = this.rows.filter((row) => row.audience === audience);
    for (const bound of new Set(rows.map((row) => row.bound))) {
      const schemes = rows
        .filter((row) => row.bound === bound)
        .map(({ url }) => isSecure(parseMemberUrl(url)));
      const tls = schemes.includes(true) ? certificates?.rules : undefined;
      const options = { rpc, http, tls, alsoPlain: schemes.includes(false) };
      const listener = this.servePort(bound, audience, options);
      if (tls !== undefined) certificates?.onChange((rules) => listener.setTls(rules));
    }
  }

  private servePort(
    bound: Row["bound"],
    audience: Audience,
    options: Parameters<ThreadedPort["serve"]>[0],
  ): RpcListener | ThreadedPort {
    if (bound instanceof ThreadedPort) {
      bound.serve(options);
      return bound;
    }
    const { logger } = this;
    const listener = new RpcListener({
      ...options,
      audience: audience === "peers" ? "peer" : "client",
      logger,
    });
    this.serving.push(listener);
    listener.serve(bound);
    return listener;
  }

  /** Serves the ports of a member that is still starting, until its own server takes over. */
  serveInterim(audience: "peers" | "metrics", listener: RequestListener): void {
    const server = new BoundedHttpServer({}, (request, response) => {
      // A connection that stayed open would never reach the server that takes over this port.
      response.setHeader("Connection", "close");
      listener(request, response);
    });
    this.interim.push(server);
    this.serve(audience, undefined, server);
  }

  /** Stops the timers that would keep the interim servers in memory. They respond until they are replaced. */
  releaseInterim(): void {
    for (const server of this.interim.splice(0)) server.close();
  }

  /** Closes each client connection instead of queueing it, until `serve` is called. */
  rejectClients(): void {
    for (const { audience, bound } of this.rows)
      if (bound instanceof ThreadedPort) bound.listen();
      else if (isForClients(audience)) bound.serve((socket) => socket.destroy());
  }

  /**
   * Closes the client and peer ports. The metrics ports stay open, so that monitoring can see the failure.
   */
  async closeExceptMetrics(): Promise<void> {
    for (const [server, audience] of this.http) if (audience !== "metrics") server.closeIdleConnections();
    const rows = this.rows.filter(({ audience }) => audience !== "metrics");
    await Promise.all(rows.map(({ bound }) => bound.close()));
  }

  /** Stops accepting connections, and closes the idle HTTP connections. */
  async close(): Promise<void> {
    for (const listener of this.serving) await listener.close();
    for (const { bound } of this.rows) await bound.close();
    for (const server of this.http.keys()) server.closeIdleConnections();
  }

  /** Waits up to `graceMs` for the responses to the HTTP requests that have been received completely. */
  async drainHttp(graceMs: number): Promise<void> {
    const open = [...this.responses].filter(({ req, headersSent }) => req.complete || headersSent);
    const ends = open.map((response) => new Promise((resolve) => response.once("close", resolve)));
    await withDeadline(Promise.all(ends), NODE_CLOCK, graceMs);
  }

  /**
   * Closes the remaining HTTP connections. It also closes the HTTP servers, whose timeout timers would
   * otherwise keep them in memory, and ends the I/O threads.
   * @param graceMs how long those may take to send the responses that they still hold
   */
  async endConnections(graceMs: number): Promise<void> {
    for (const server of this.http.keys()) {
      server.closeAllConnections();
      server.close();
    }
    await this.threads?.close(graceMs);
  }
}

function isForClients(audience: Audience): boolean {
  return audience === "clients" || audience === "http clients";
}

/** Go's messages for the common system errors. */
const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "bind: address already in use",
  EADDRNOTAVAIL: "bind: cannot assign requested address",
  EACCES: "bind: permission denied",
  ENOENT: "bind: no such file or directory",
  ENOTFOUND: "no such host",
};

const PORT_MAX = 0xffff;
/** On these platforms, Node fails to listen if `reusePort` is set. */
const WITHOUT_REUSE: ReadonlySet<string> = new Set(["darwin", "win32"]);

/**
 * Limits client connections so that they cannot use up the file descriptors. A member that cannot open a WAL
 * segment or its database has to stop.
 */
function connectionsMax(threadFiles: number): number {
  const files = openFilesMax() - threadFiles;
  return files - Math.min(FILES_RESERVED - DESCRIPTORS_RESERVED, Math.floor(files / 2));
}

/**
 * Distributions set --socket-reuse-port for every member, and a member works without it, so missing support
 * is only a warning.
 */
function canReusePort(logger: Logger): boolean {
  if (!WITHOUT_REUSE.has(process.platform)) return true;
  logger.warn("--socket-reuse-port has no effect on this operating system", { platform: process.platform });
  return false;
}

/**
 * Binds the address of a URL. The error messages are Go's, because operators and their tools search for them.
 * @throws Error in the form `listen tcp 127.0.0.1:2379: bind: address already in use`
 */
async function bindUrl(url: string, reusePort: boolean, logger: Logger, connectionsMax: number) {
  const { host, port, path } = parseMemberUrl(url);
  if (port > PORT_MAX) throw new Error(`listen tcp: address ${port}: invalid port`);
  const address: ListenAddress = path === "" ? { host, port, reusePort } : { path };
  if (path !== "") await removeStaleSocket(path);
  try {
    return await BoundPort.bind(address, logger, connectionsMax);
  } catch (error) {
    const where = path === "" ? `tcp ${url.replace(/^\w+:\/\//, "")}` : `unix ${path}`;
    const reason = REASONS[errorCode(error) ?? ""] ?? errorText(error);
    throw new Error(`listen ${where}: ${reason}`, { cause: error });
  }
}

/**
 * Removes a Unix socket that a killed member left behind. A socket that still accepts connections is left
 * alone, and so is any other kind of file.
 */
async function removeStaleSocket(path: string): Promise<void> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return;
  const probe = connect(path);
  const isStale = await once(probe, "connect").then(
    () => false,
    (error: unknown) => errorCode(error) === "ECONNREFUSED",
  );
  probe.destroy();
  if (isStale) unlinkSync(path);
}
