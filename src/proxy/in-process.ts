// Clients that connect to an RPC server in the same process, without a socket. A member uses them for the
// services that it implements on top of its own API, such as Lock and Election.

import { Client, type Connector, rpcConnector } from "#client";
import { type CallOrigin, connectInProcess, type RpcServer } from "#rpc";
import type { WithClient } from "./call.js";

/**
 * Returns a connector that always connects to `server`, ignoring the endpoint.
 * @param commonName the user to authenticate as, as if by a client certificate
 * @param origin what the audit log shows about the client
 */
export function inProcessConnector(server: RpcServer, commonName?: string, origin?: CallOrigin): Connector {
  return rpcConnector(() => connectInProcess(server, { commonName, origin }));
}

/**
 * Provides clients that have the caller's identity. Callers with a token share one client, which forwards the
 * token. A caller that is identified by its certificate gets a dedicated client for the duration of its call.
 */
export class InProcessClients {
  private readonly shared: Client;

  constructor(private readonly server: RpcServer) {
    this.shared = this.create(undefined);
  }

  readonly withClient: WithClient = async ({ commonName, metadata }, work) => {
    const hasToken = metadata?.get("token") !== undefined || metadata?.get("authorization") !== undefined;
    if (commonName === undefined || hasToken) return work(this.shared);
    return this.withOwn(work, commonName);
  };

  /** Like `withClient`, but every caller gets a dedicated client, so that the audit log can name it. */
  withAuditedClient(via: string): WithClient {
    return ({ commonName, origin, remote }, work) =>
      this.withOwn(work, commonName, { via, remote, commonName: origin?.commonName ?? commonName });
  }

  close(): void {
    this.shared.close();
  }

  private async withOwn<T>(
    work: (client: Client) => Promise<T>,
    commonName: string | undefined,
    origin?: CallOrigin,
  ): Promise<T> {
    const own = this.create(commonName, origin);
    try {
      return await work(own);
    } finally {
      own.close();
    }
  }

  private create(commonName: string | undefined, origin?: CallOrigin): Client {
    return new Client({
      endpoints: ["in-process:1"],
      connector: inProcessConnector(this.server, commonName, origin),
    });
  }
}
