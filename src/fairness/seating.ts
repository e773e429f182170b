// Decides which connections a client keeps. One that the ledger does not admit stays open as a guest, so that
// its calls can get an error, renew leases, or show that they are another user's. Closing it would not help,
// because etcd's Go client reconnects at once and without a token. It backs off only from a connection that is
// closed before the server's first frame, so that is how a client with many guests is turned away.

import { ClientTable } from "./account.js";
import { type Ledger, type Scarcity, Share } from "./ledger.js";
import { GUEST_INTERVAL_MS, GUESTS_MAX, SILENT_MS } from "./limits.js";

export interface SeatedConnection {
  readonly openStreams: number;
  /** For how long nothing has arrived. */
  readonly silentMs: number;
  /** Pings the peer, and closes the connection unless it responds within a few seconds. */
  probe(): void;
  /** Closes the connection, and tells the peer why. */
  dismiss(reason: string): void;
}

/** The connections of one client, oldest first. */
class Party {
  readonly seated = new Set<SeatedConnection>();
  readonly guests = new Set<SeatedConnection>();
  lastGuestMs = Number.NEGATIVE_INFINITY;

  get isIdle(): boolean {
    return this.seated.size + this.guests.size === 0;
  }
}

export class Seating {
  private readonly parties = new ClientTable(() => new Party());
  private readonly owners = new Map<SeatedConnection, Share>();
  /** Guests take memory and descriptors, but do not count against their client's cap. */
  private readonly guests = new Share("guests", {});

  /** @param explain is told of each connection that is closed, and returns the reason for its peer */
  constructor(
    private readonly ledger: Ledger,
    private readonly explain: (share: Share, scarcity: Scarcity) => string,
  ) {}

  /** Counts a connection that has made no call yet. If it returns false, the caller must close it. */
  accept(connection: SeatedConnection, share: Share, nowMs: number): boolean {
    const scarcity = this.ledger.scarcity(share, "connections");
    const party = this.parties.rowOf(share.client);
    if (scarcity !== undefined && party.guests.size >= GUESTS_MAX) {
      if (nowMs - party.lastGuestMs < GUEST_INTERVAL_MS) return false;
      party.lastGuestMs = nowMs;
    }
    this.place(connection, share, scarcity);
    return true;
  }

  /** Seats a connection that makes a call, if need be in place of an idle one. Returns why it remains a guest. */
  claim(connection: SeatedConnection, share: Share): Scarcity | undefined {
    const { seated } = this.parties.rowOf(share.client);
    if (seated.has(connection)) return undefined;
    this.leave(connection);
    let scarcity = this.ledger.scarcity(share, "connections");
    const idle = scarcity && idlest(seated);
    if (scarcity !== undefined && idle !== undefined) {
      this.dismiss(idle, share, scarcity);
      scarcity = undefined;
    }
    if (scarcity === "cap") this.probe(share, SILENT_MS);
    this.place(connection, share, scarcity);
    return scarcity;
  }

  /** Counts a connection for this client without asking the ledger. With a scarcity, it becomes a guest. */
  place(connection: SeatedConnection, share: Share, scarcity?: Scarcity): void {
    this.leave(connection);
    const { guests, seated } = this.parties.rowOf(share.client);
    this.owners.set(connection, share);
    (scarcity === undefined ? seated : guests).add(connection);
    this.ledger.add(scarcity === undefined ? share : this.guests, "connections", 1);
    const [oldest] = guests;
    if (scarcity !== undefined && guests.size > GUESTS_MAX) this.dismiss(oldest, share, scarcity);
  }

  leave(connection: SeatedConnection): void {
    const share = this.owners.get(connection);
    if (share === undefined) return;
    this.owners.delete(connection);
    const { guests, seated } = this.parties.rowOf(share.client);
    guests.delete(connection);
    this.ledger.add(seated.delete(connection) ? share : this.guests, "connections", -1);
  }

  /** Probes the client's connections that have streams and may be half-open. Returns whether there are any. */
  probe({ client }: Share, silentMs: number): boolean {
    const { seated } = this.parties.rowOf(client);
    const doubtful = [...seated].filter((one) => one.openStreams > 0 && one.silentMs > silentMs);
    for (const connection of doubtful) connection.probe();
    return doubtful.length > 0;
  }

  private dismiss(connection: SeatedConnection, share: Share, scarcity: Scarcity): void {
    const reason = this.explain(share, scarcity);
    this.leave(connection);
    connection.dismiss(reason);
  }
}

function idlest(connections: Iterable<SeatedConnection>): SeatedConnection | undefined {
  let found: SeatedConnection | undefined;
  let longestMs = SILENT_MS;
  for (const connection of connections) {
    const silentMs = connection.openStreams === 0 ? connection.silentMs : 0;
    if (silentMs >= longestMs) [found, longestMs] = [connection, silentMs];
  }
  return found;
}
