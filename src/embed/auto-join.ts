// Binds --auto-join (server/auto-join) to this machine: the HTTP servers that respond while the member waits
// for its cluster, and the backup location.

import type { Server as HttpServer, IncomingMessage } from "node:http";
import { type Logger, splitUrl } from "#base";
import type { Environment, EtcdConfig } from "#config";
import { AUTO_JOIN_PATH } from "#peer";
import {
  type Booted,
  type BootOptions,
  type Identity,
  Joiner,
  type Questions,
  respond,
  respondWithError,
  type Server,
  waitText,
} from "#server";
import type { Listeners } from "./listeners.js";
import { restoreInstructions } from "./restore-instructions.js";

export type AutoJoinOptions = BootOptions & Environment & { readonly ask: Questions };

/** One attempt to start a member with --auto-join. */
export class AutoJoin {
  private joiner: Joiner | undefined;
  private isStarted = false;

  /** @param outdated the result of `outdatedBy` in the previous attempt, if there was one */
  constructor(
    private readonly listeners: Listeners,
    private readonly signal: AbortSignal | undefined,
    private readonly outdated: Identity | undefined,
  ) {}

  /** Opens the member's files, after waiting for as long as it takes to find its cluster. */
  async boot(options: AutoJoinOptions): Promise<Booted> {
    const { config, disk, ask } = options;
    const { signal } = this;
    const onWaiting = (): void => this.serveWhileWaiting(joiner, config);
    const ports = { disk, ask, signal, onWaiting, findBackup: () => restoreInstructions(config) };
    const joiner = new Joiner(ports, options, this.outdated);
    this.joiner = joiner;
    return joiner.boot(options);
  }

  /** To be called when the server is ready. Resolves once it can serve all requests, which a learner cannot. */
  async finish(server: Server): Promise<void> {
    await this.joiner?.onReady();
    await server.reconciler?.whenServing(this.joiner?.hasJoined === true);
    if (server.replica.isStopped) throw new Error("the member was stopped during its start");
    this.isStarted = true;
  }

  /** Returns the member's identity if `error` has ended the start, and another attempt can replace it. */
  outdatedBy(error: unknown): Identity | undefined {
    return this.isStarted ? undefined : this.joiner?.outdatedBy(error);
  }

  private serveWhileWaiting(joiner: Joiner, config: EtcdConfig): void {
    this.listeners.serveInterim("peers", (request, response) => {
      if (request.method === "GET" && request.url === AUTO_JOIN_PATH)
        return respond(response, 200, "application/json", joiner.report());
      if (request.headers["x-etcd-cluster-id"] !== undefined)
        joiner.onPeerTraffic(isAddressed(request, config));
      respondWithError(response, 503, "this member is waiting to join its cluster");
    });
    this.listeners.serveInterim("metrics", (request, response) => {
      const [path, query] = (request.url ?? "").split("?");
      const { wait } = joiner;
      // A StatefulSet gives its old pods the new list only after the new pods are ready. A Service then sends
      // clients here, which must try another member instead of waiting.
      const isExcused =
        wait?.needsOnlyRestarts === true && new URLSearchParams(query).getAll("exclude").includes("listed");
      if (isExcused) this.listeners.rejectClients();
      if (path === "/livez" || (path === "/readyz" && isExcused))
        return respond(response, 200, "text/plain; charset=utf-8", "ok\n");
      respondWithError(
        response,
        503,
        `auto-join: ${wait === undefined ? "starting" : waitText(wait).reason}`,
      );
    });
  }
}

/** Tells the running member who sends it Raft requests, including those that the peer protocol rejects. */
export function reportCallers(peerServer: HttpServer, { reconciler }: Server, config: EtcdConfig): void {
  // With peer TLS, only a member can respond to the poll that follows.
  const schemes = config.initialAdvertisePeerUrls.map((url) => splitUrl(url)?.scheme);
  peerServer.on("request", ({ headers }, response) => {
    const announced = headers["x-peerurls"];
    if (typeof announced !== "string") return;
    // A client whose certificate is not allowed gets no response.
    response.once("finish", () => {
      const urls = announced.split(",").filter((url) => schemes.includes(splitUrl(url)?.scheme));
      if (urls.length > 0) reconciler?.guard.onCaller(urls.sort());
    });
  });
}

/** Returns false if the request was sent to another host name than this member's. */
function isAddressed({ headers }: IncomingMessage, { initialAdvertisePeerUrls }: EtcdConfig): boolean {
  const host = splitUrl(`http://${headers.host}`)?.host.toLowerCase();
  return initialAdvertisePeerUrls
    .map(splitUrl)
    .some((own) => own?.scheme.startsWith("unix") === true || own?.host.toLowerCase() === host);
}

export function logOutdated(error: unknown, logger: Logger): void {
  // The rest of the message tells an operator how to do by hand what happens now.
  const [cause] = (error instanceof Error ? error.message : String(error)).split(". ");
  logger.warn("auto-join: this member's data is outdated, so it will join under a new ID", { cause });
}
