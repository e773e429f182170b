// Serves the peer port of a member that is about to force a new cluster, until its own server takes over.
// Another member that has been started with the flag at the same time would otherwise take it for lost.

import { createServer, type Server } from "node:http";
import type { MembersResponse } from "#peer";
import { HTTP_LIMITS } from "#rpc";
import { respond, respondWithError } from "#server";
import type { Listeners } from "./listeners.js";

/** The caller closes the returned server. It responds even after that, until the port gets another one. */
export function serveWhileForcing(listeners: Listeners, { clusterId, json }: MembersResponse): Server {
  const server = createServer(HTTP_LIMITS, (request, response) => {
    // A connection that stayed open would never reach the server that takes over this port.
    response.setHeader("Connection", "close");
    if (request.url !== "/members") return respondWithError(response, 503, "this member is starting");
    response.setHeader("X-Etcd-Cluster-ID", clusterId.toString(16));
    respond(response, 200, "application/json", json);
  });
  listeners.serve("peers", undefined, server);
  return server;
}
