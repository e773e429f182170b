// The listeners of a server: which URLs of the configuration serve what. All addresses are taken before the data directory is
// touched, so that a start which cannot have them changes nothing; connections that come early wait (rpc/bound-port.ts).

import { lstatSync, unlinkSync } from "node:fs";
import type { Server as HttpServer, ServerResponse } from "node:http";
import { connect } from "node:net";
import { endOf, errorCode, errorText, type Logger } from "#base";
import type { ServerCertificates } from "#certificates";
import { type EtcdConfig, isSecure, parseMemberUrl } from "#config";
import { openFilesMax } from "#observability";
import { BoundPort, type ListenAddress, NODE_CLOCK, RpcListener, type RpcServer } from "#rpc";
import { hostUrl } from "./default-host.js";

/** As in etcd. */
const FILES_RESERVED = 150;

export type Audience = "peers" | "clients" | "http clients" | "metrics";

interface Row {
  readonly audience: Audience;
  readonly url: string;
  /** Shared by rows whose URLs differ in the scheme alone: their port serves both, as in etcd. */
  readonly bound: BoundPort;
}

/** With port 0 every listener gets a port of its own. */
function isSameAddress(a: string, b: string): boolean {
  const [one, other] = [parseMemberUrl(a), parseMemberUrl(b)];
  if (one.scheme === other.scheme || (one.port === 0 && one.path === "")) return false;
  return one.host === other.host && one.port === other.port && one.path === other.path;
}

export class Listeners {
  private readonly serving: RpcListener[] = [];
  private readonly http = new Map<HttpServer, Audience>();
  /** Of requests over HTTP, until their last byte has left. */
  private readonly responses = new Set<ServerResponse>();

  private constructor(
    private readonly rows: readonly Row[],
    private readonly certificates: ServerCertificates,
    private readonly logger: Logger,
  ) {}

  /** Takes every address. @throws Error in the form `listen tcp 127.0.0.1:2379: bind: address already in use` */
  static async bind(config: EtcdConfig, certificates: ServerCertificates, logger: Logger) {
    const wanted: readonly (readonly [Audience, readonly string[]])[] = [
      ["peers", config.listenPeerUrls],
      ["clients", config.listenClientUrls],
      ["http clients", config.listenClientHttpUrls],
      ["metrics", config.listenMetricsUrls],
    ];
    const rows: Row[] = [];
    const clientsMax = connectionsMax();
    const reusePort = config.socketReusePort && canReusePort(logger);
    try {
      for (const [audience, urls] of wanted)
        for (const url of urls) {
          const twin = rows.find((row) => row.audience === audience && isSameAddress(row.url, url));
          const most = audience === "peers" ? Number.POSITIVE_INFINITY : clientsMax;
          const bound = twin?.bound ?? (await bindUrl(url, reusePort, logger, most));
          rows.push({ audience, url, bound });
        }
    } catch (error) {
      for (const { bound } of rows) await bound.close();
      throw error;
    }
    return new Listeners(rows, certificates, logger);
  }

  /** The port of the n-th listener of an audience: for URLs with port 0. */
  port(audience: Audience, n: number): number {
    return this.rows.filter((row) => row.audience === audience)[n].bound.port;
  }

  /** Where others reach an audience: with the real port in place of port 0, and with this host in place of a wildcard. */
  urls(audience: Audience): string[] {
    const rows = this.rows.filter((row) => row.audience === audience);
    const urls = rows.map(({ url, bound }) => url.trim().replace(/:0$/, `:${bound.port}`));
    return urls.map((url) => hostUrl(url) ?? url);
  }

  /** Begins to serve an audience, the connections that have waited first. */
  serve(audience: Audience, rpc: RpcServer | undefined, http: HttpServer | undefined): void {
    // The peer module ends its connections itself.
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
      const listener = new RpcListener({
        rpc,
        http,
        tls,
        alsoPlain: schemes.includes(false),
        audience: audience === "peers" ? "peer" : "client",
        logger: this.logger,
      });
      if (tls !== undefined) certificates?.onChange((rules) => listener.setTls(rules));
      this.serving.push(listener);
      listener.serve(bound);
    }
  }

  /** Clients and other members find nothing at this one's addresses any more; those that watch over it do. */
  async leave(): Promise<void> {
    for (const [server, audience] of this.http) if (audience !== "metrics") server.closeIdleConnections();
    const rows = this.rows.filter(({ audience }) => audience !== "metrics");
    await Promise.all(rows.map(({ bound }) => bound.close()));
  }

  /** Takes no more connections; those of HTTP that are idle end. */
  async close(): Promise<void> {
    for (const listener of this.serving) await listener.close();
    for (const { bound } of this.rows) await bound.close();
    for (const server of this.http.keys()) server.closeIdleConnections();
  }

  /** Resolves when the requests over HTTP that have come as a whole are answered, at the latest after `graceMs`. */
  async answered(graceMs: number): Promise<void> {
    const open = [...this.responses].filter(({ req, headersSent }) => req.complete || headersSent);
    const ends = open.map((response) => new Promise((resolve) => response.once("close", resolve)));
    await endOf(Promise.all(ends), NODE_CLOCK, graceMs);
  }

  /** Ends the HTTP connections that are left, and the servers: their timers for slow requests would keep them in memory. */
  endConnections(): void {
    for (const server of this.http.keys()) {
      server.closeAllConnections();
      server.close();
    }
  }
}

/** Go's words for the usual system errors. */
const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "bind: address already in use",
  EADDRNOTAVAIL: "bind: cannot assign requested address",
  EACCES: "bind: permission denied",
  ENOENT: "bind: no such file or directory",
  ENOTFOUND: "no such host",
};

const PORT_MAX = 0xffff;
/** There Node refuses to listen with the option. */
const WITHOUT_REUSE: ReadonlySet<string> = new Set(["darwin", "win32"]);

/** What clients may take of the files that the process may open. Without one for its log or its database a member would have to end. */
function connectionsMax(): number {
  const files = openFilesMax();
  return files - Math.min(FILES_RESERVED, Math.floor(files / 2));
}

/** Distributions set the option for every member, and none of a member's own work needs it. */
function canReusePort(logger: Logger): boolean {
  const [major, minor] = process.versions.node.split(".").map(Number);
  const hasOption = major > 23 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12);
  if (hasOption && !WITHOUT_REUSE.has(process.platform)) return true;
  logger.warn("--socket-reuse-port has no effect; it needs Linux and Node 22.12, 23.1 or later", {
    "node-version": process.version,
  });
  return false;
}

/** Takes the address that a URL names. Refusals are in etcd's words, which are Go's, because that is what operators and their tools look for.
 *  @throws Error in the form `listen tcp 127.0.0.1:2379: bind: address already in use` */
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

/** Removes the socket that a killed member has left. A socket that still answers, and a file that is no socket, stay. */
async function removeStaleSocket(path: string): Promise<void> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() !== true) return;
  const isStale = await new Promise<boolean>((resolve) => {
    const probe = connect(path);
    probe.once("connect", () => {
      probe.destroy();
      resolve(false);
    });
    probe.once("error", (error) => resolve(errorCode(error) === "ECONNREFUSED"));
  });
  if (isStale) unlinkSync(path);
}
