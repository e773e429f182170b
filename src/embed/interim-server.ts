// Serves a port of a member that is still starting, until the member's own server takes over.

import type { RequestListener, Server } from "node:http";
import { BoundedHttpServer } from "#rpc";
import type { Listeners } from "./listeners.js";

/** The caller closes the returned server. It responds even after that, until the port gets another one. */
export function serveInterim(
  listeners: Listeners,
  audience: "peers" | "metrics",
  listener: RequestListener,
): Server {
  const server = new BoundedHttpServer({}, (request, response) => {
    // A connection that stayed open would never reach the server that takes over this port.
    response.setHeader("Connection", "close");
    listener(request, response);
  });
  listeners.serve(audience, undefined, server);
  return server;
}
