// Tracks the clients that an embedded server or a test cluster has created, so that they can be closed when
// it stops.

import { Client, type ClientConfig } from "#client";

export class OpenClients {
  private readonly clients = new Set<Client>();

  /** Creates a client, and keeps a reference to it only until it is closed. */
  create(config: ClientConfig): Client {
    const client = new Client(config);
    const close = client.close.bind(client);
    client.close = (): void => {
      this.clients.delete(client);
      close();
    };
    this.clients.add(client);
    return client;
  }

  closeAll(): void {
    for (const client of this.clients) client.close();
  }
}
