// Serves a port of a member that is still starting, until the member's own server takes over.

import { createServer, type RequestListener, type Server } from "node:http";
import { HTTP_LIMITS } from "#rpc";
import type { Listeners } from "./listeners.js";

/** The caller closes the returned server. It responds even after that, until the port gets another one. */
export function serveInterim(
  listeners: Listeners,
  audience: "peers" | "metrics",
  listener: RequestListener,
): Server {
  const server = createServer(HTTP_LIMITS, (request, response) => {
    // A connection that stayed open would never reach the server that takes over this port.
    response.setHeader("Connection", "close");
    listener(request, response);
  });
  listeners.serve(audience, undefined, server);
  return server;
}
