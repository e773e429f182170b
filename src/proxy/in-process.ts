// Clients that connect to an RPC server in the same process, without a socket. A member uses them for the
// services that it implements on top of its own API, such as Lock and Election.

import type { Timer } from "#base";
import { Client, type Connector, rpcConnector } from "#client";
import { BACKGROUND_CLOCK, type CallOrigin, connectInProcess, type RpcServer } from "#rpc";
import type { WithClient } from "./call.js";

/** How long a client is kept after its caller's last call, for the next one. */
const IDLE_MS = 1000;

/**
 * Returns a connector that always connects to `server`, ignoring the endpoint.
 * @param commonName the user to authenticate as, as if by a client certificate
 * @param origin on whose behalf the calls are made
 */
export function inProcessConnector(server: RpcServer, commonName?: string, origin?: CallOrigin): Connector {
  return rpcConnector(() => connectInProcess(server, { commonName, origin }));
}

interface Deputy {
  readonly client: Client;
  calls: number;
  idleTimer: Timer | undefined;
}

/**
 * Provides one client for each connection that calls a service. It has that connection's certificate and
 * address, and forwards the token of each call. So the server authorizes, schedules, throttles and audits its
 * calls as those of the caller.
 */
export class InProcessClients {
  private readonly deputies = new Map<object, Deputy>();

  /** @param via the service, as the audit log names it */
  constructor(
    private readonly server: RpcServer,
    private readonly via: string,
  ) {}

  readonly withClient: WithClient = async (call, work) => {
    const connection = call.connectionSlot ?? call;
    const deputy = this.deputies.get(connection) ?? this.create(call);
    this.deputies.set(connection, deputy);
    BACKGROUND_CLOCK.clearTimer(deputy.idleTimer);
    deputy.calls++;
    try {
      return await work(deputy.client);
    } finally {
      if (--deputy.calls === 0)
        deputy.idleTimer = BACKGROUND_CLOCK.setTimer(IDLE_MS, () => this.dismiss(connection));
    }
  };

  close(): void {
    for (const connection of this.deputies.keys()) this.dismiss(connection);
  }

  private dismiss(connection: object): void {
    this.deputies.get(connection)?.client.close();
    this.deputies.delete(connection);
  }

  private create({ commonName, origin, remote }: Parameters<WithClient>[0]): Deputy {
    const own = { via: this.via, remote, commonName: origin?.commonName ?? commonName };
    const connector = inProcessConnector(this.server, commonName, own);
    return { client: new Client({ endpoints: ["in-process:1"], connector }), calls: 0, idleTimer: undefined };
  }
}
