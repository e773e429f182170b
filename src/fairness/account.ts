// Defines whom work is charged to. Every resource is shared on two levels: equally between clients, and then
// equally between the accounts of one client. Opening more connections therefore gains nothing against other
// clients, and an application is not starved by a batch job that runs on the same host or as the same user.

import { IDLE_CLIENTS_KEPT } from "./limits.js";

/** One connection of a client. Accounts are compared by identity. */
export interface Account {
  /** The client's name, as in `user=alice` or `address=10.0.0.7`. */
  readonly client: string;
  /** Set until a call has shown who the client is. What it holds may then turn out to be a heavy user's. */
  readonly isProvisional?: true;
}

/** The account of work that the member does for itself. */
export const OWN_ACCOUNT: Account = { client: "member" };

/** What a resource keeps for each client. It forgets the idle ones when there are many. */
export class ClientTable<Row extends { readonly isIdle: boolean }> {
  readonly rows = new Map<string, Row>();
  private sizeMax = IDLE_CLIENTS_KEPT;

  constructor(private readonly create: () => Row) {}

  /** An idle row is valid only until the next call. */
  rowOf(client: string): Row {
    return this.rows.get(client) ?? this.add(client);
  }

  private add(client: string): Row {
    const { rows } = this;
    if (rows.size >= this.sizeMax) {
      for (const [name, { isIdle }] of rows) if (isIdle) rows.delete(name);
      this.sizeMax = 2 * rows.size + IDLE_CLIENTS_KEPT;
    }
    const row = this.create();
    rows.set(client, row);
    return row;
  }
}
