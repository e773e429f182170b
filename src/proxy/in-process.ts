// Clients that connect to an RPC server in the same process, without a socket. A member uses them for the
// services that it implements on top of its own API, such as Lock and Election.

import type { Timer } from "#base";
import { BACKGROUND_CLOCK } from "#base";
import { Client, type Connector, rpcConnector } from "#client";
import { type Caller, connectInProcess, type RpcServer } from "#rpc";
import type { CallSource, WithClient } from "./call.js";

/** How long a client is kept after its caller's last call, for the next one. */
const IDLE_MS = 1000;
/**
 * One confirmed read can release the responses for a thousand waiters, and each of them then makes its next
 * call. So a client receives only this much in one event-loop iteration.
 */
const BYTES_PER_TURN = 8 * 1024;

/** Returns a connector that always connects to `server`, ignoring the endpoint. */
export function inProcessConnector(server: RpcServer, caller?: Caller): Connector {
  return rpcConnector(() => connectInProcess(server, caller));
}

/** A client that makes calls for one connection. */
interface Deputy {
  readonly client: Client;
  readonly connection: object;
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
  /**
   * The calls that compete with a lease, by caller and lease. They have the same key, and only calls of one
   * client know not to delete it under each other. So a retry on a new connection joins the earlier call.
   */
  private readonly contenders = new Map<string, { readonly deputy: Deputy; calls: number }>();

  /** @param via the service, as the audit log names it */
  constructor(
    private readonly server: RpcServer,
    private readonly via: string,
  ) {}

  readonly withClient: WithClient = async (call, work, lease) => {
    const host = call.remote?.replace(/:\d+$/, "");
    const name = lease ? JSON.stringify([`${lease}`, host, call.commonName, call.origin]) : "";
    const contender = this.contenders.get(name) ?? { deputy: this.deputyOf(call), calls: 0 };
    const { deputy } = contender;
    if (lease) this.contenders.set(name, contender);
    BACKGROUND_CLOCK.clearTimer(deputy.idleTimer);
    deputy.calls++;
    contender.calls++;
    try {
      return await work(deputy.client);
    } finally {
      if (--contender.calls === 0) this.contenders.delete(name);
      if (--deputy.calls === 0) this.dismissWhenIdle(deputy);
    }
  };

  close(): void {
    for (const deputy of this.deputies.values()) this.dismiss(deputy);
  }

  /** Separate from `withClient`, so that the timer does not keep the request in memory. */
  private dismissWhenIdle(deputy: Deputy): void {
    deputy.idleTimer = BACKGROUND_CLOCK.setTimer(IDLE_MS, () => this.dismiss(deputy));
  }

  private dismiss({ client, connection }: Deputy): void {
    client.close();
    this.deputies.delete(connection);
  }

  private deputyOf(call: CallSource): Deputy {
    const { commonName, origin, remote, connectionSlot: connection = call } = call;
    const known = this.deputies.get(connection);
    if (known !== undefined) return known;
    const own = { via: this.via, remote, commonName: origin?.commonName ?? commonName };
    const caller = { commonName, origin: own, bytesPerTurn: BYTES_PER_TURN };
    const connector = inProcessConnector(this.server, caller);
    const client = new Client({ endpoints: ["in-process:1"], connector, silentAfterMs: 0 });
    const deputy = { client, connection, calls: 0, idleTimer: undefined };
    this.deputies.set(connection, deputy);
    return deputy;
  }
}
