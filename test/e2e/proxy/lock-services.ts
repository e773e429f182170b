// Serves Lock and Election outside a member, so that a test chooses the client through which they work.

import type { Client } from "#client";
import { electionHandlers, lockHandlers, type WithClient } from "#proxy";
import type { Handler, RpcServer } from "#rpc";
import { RECIPES } from "../../../src/embed/recipes.js";

export function registerLockServices(server: RpcServer, backend: Client): void {
  const withBackend: WithClient = (_call, work) => work(backend);
  const handlers: Record<string, Handler> = {
    ...lockHandlers(withBackend),
    ...electionHandlers(withBackend),
  };
  for (const [service, kinds] of Object.entries(RECIPES))
    for (const [name, kind] of Object.entries(kinds)) server.register(service, name, kind, handlers[name]);
}
