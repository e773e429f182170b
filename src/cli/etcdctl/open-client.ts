// Opens a full `Client` and logs in. This is a separate file so that it can be imported lazily: get, put, del
// and txn do not need it, and start faster without loading the schemas of all services.

import { Client, type ClientConfig } from "#client";
import { opened } from "./failure.js";

export function openClient(config: ClientConfig): Promise<Client> {
  return opened(() => new Client(config), config);
}
