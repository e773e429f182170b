// Tracks the clients that an embedded server or a test cluster has created, so that they can be closed when
// it stops.

import { Client, type ClientConfig } from "#client";

export class OpenClients {
  private readonly clients = new Set<Client>();

  /** Creates a client. Those that have been closed are dropped here, so that they do not pile up. */
  create(config: ClientConfig): Client {
    for (const client of this.clients) if (client.isClosed) this.clients.delete(client);
    const client = new Client(config);
    this.clients.add(client);
    return client;
  }

  closeAll(): void {
    for (const client of this.clients) client.close();
    this.clients.clear();
  }
}
