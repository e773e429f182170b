// Serves the web console on an operator's machine, for a remote cluster (`etcdctl console`). It talks gRPC to
// the cluster, so the members need not enable the JSON gateway.
//
// Its requests carry the operator's client certificate, and every user of the machine can reach its port. So
// it serves only the page's static files without the secret that is part of its URL. The page sends the secret
// in a header, because a browser would also send a cookie to every other port of the machine. The server also
// rejects cross-site requests, and requests for any other host name, which is how DNS rebinding would reach it.

import { hash, randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingMessage, ServerResponse } from "node:http";
import { errorText, SILENT } from "#base";
import type { ClientConfig } from "#client";
import { createProxyServer, JsonGateway } from "#proxy";
import { BoundedHttpServer } from "#rpc";
import { respondWithError, routeOf } from "#server";
import { CONSOLE_PATH, consoleRoutes, isOfOwnPage, toConsole } from "./console-routes.js";
import { DEADLINE_MS } from "./member-samples.js";
import { RemoteConsole } from "./remote-console.js";

const HOST = "127.0.0.1";
const API_PATH = "/v3/";
const SECRET_BYTES = 24;
const SECRET_HEADER = "console-secret";
const OWN_NAMES = /^(127\.0\.0\.1|localhost)(:\d+)?$/;

/** The options of `serveConsole`. */
export interface ConsoleOptions {
  /** How to reach the cluster. It has no credentials, because the user logs in on the page. */
  readonly client: ClientConfig;
  /** The port to listen on; 0 picks a free one. */
  readonly port: number;
  /** The deadline for each probe of a member; 5 seconds if it is undefined or 0. */
  readonly timeoutMs: number | undefined;
}

/** A running web console. */
export interface ServedConsole {
  /** The address to open in a browser. It contains a secret, which grants the access of `client`. */
  readonly url: string;
  /** Stops serving the console, and closes its connections to the cluster. */
  close(): Promise<void>;
}

/**
 * Serves the web console for a cluster on localhost, as `etcdctl console` does.
 * @throws Error if the port cannot be bound
 */
export async function serveConsole(options: ConsoleOptions): Promise<ServedConsole> {
  const { client: config, port } = options;
  const host = new RemoteConsole(config, options.timeoutMs || DEADLINE_MS);
  const rpc = createProxyServer(host.client, SILENT);
  const gateway = new JsonGateway(rpc, () => false);
  const routes = consoleRoutes(host);
  const secret = randomBytes(SECRET_BYTES).toString("hex");
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const url = new URL(request.url ?? "/", `http://${HOST}`);
    if (!OWN_NAMES.test(request.headers.host ?? ""))
      return respondWithError(response, 421, "open the console at the address that etcdctl printed");
    if (url.pathname === "/") return toConsole(response);
    const route = routeOf(routes, url);
    const isStatic = route !== undefined && CONSOLE_PATH.startsWith(route.path);
    if (!isStatic && !isOfOwnPage(request))
      return respondWithError(response, 403, "cross-site requests are not allowed");
    if (!isStatic && !hasSecret(request, secret))
      return respondWithError(response, 403, "open the console at the address that etcdctl printed");
    if (url.pathname.startsWith(API_PATH))
      return gateway.serve(request, response, url.pathname.slice(API_PATH.length));
    if (route === undefined || request.method !== "GET")
      return respondWithError(response, 404, "404 page not found");
    await route.serve({ request, response, url });
  };
  const server = new BoundedHttpServer({ requestTimeout: 0 }, (request, response) => {
    serve(request, response).catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else respondWithError(response, 500, errorText(error));
    });
  });
  const close = async (): Promise<void> => {
    server.close();
    server.closeAllConnections();
    await rpc.stop(0);
    host.close();
  };
  try {
    await new Promise<void>((resolve, reject) => server.once("error", reject).listen(port, HOST, resolve));
  } catch (error) {
    await close();
    throw error;
  }
  await host.start();
  const { port: taken } = server.address() as { port: number };
  return { url: `http://${HOST}:${taken}${CONSOLE_PATH}?secret=${secret}`, close };
}

function hasSecret({ headers }: IncomingMessage, secret: string): boolean {
  const digest = (text: string): Buffer => hash("sha256", text, "buffer");
  return timingSafeEqual(digest(String(headers[SECRET_HEADER])), digest(secret));
}
