// Serves the peer port of a member that is about to force a new cluster, until its own server takes over.
// Another member that has been started with the flag at the same time would otherwise take it for lost.

import type { MembersResponse } from "#peer";
import { respond, respondWithError } from "#server";
import type { Listeners } from "./listeners.js";

export function serveWhileForcing(listeners: Listeners, { clusterId, json }: MembersResponse): void {
  listeners.serveInterim("peers", (request, response) => {
    if (request.url !== "/members") return respondWithError(response, 503, "this member is starting");
    response.setHeader("X-Etcd-Cluster-ID", clusterId.toString(16));
    respond(response, 200, "application/json", json);
  });
}
