// Logs the requests that are rejected because a resource is exhausted. An overload can reject thousands per
// second, so the number of lines is limited.

import { LimitedLog } from "#base";
import type { Account } from "./account.js";

export class OverloadLog extends LimitedLog {
  /** @param resource what is exhausted, such as "request memory" */
  rejected({ client }: Account, resource: string): void {
    this.warn("rejected a request of a client that uses more than its share", () => ({
      client,
      resource,
      remedy: 'find its load with "etcdctl top --clients", and reduce or throttle it',
    }));
  }
}
