// Attributes each call to a client, for fair scheduling, throttling and usage accounting. A client is
// identified by its user, or else by its certificate's common name, or else by its address. Only verified
// names count, so no client can use up another one's share. This runs once per call, and the call's connection
// is charged to the same client from then on.

import { type Clock, EMPTY_BYTES } from "#base";
import {
  addressOf,
  HELD_BYTES,
  OWN_ACCOUNT,
  prefixLength,
  type SeatedConnection,
  type Seating,
  type Share,
  UsageTable,
} from "#fairness";
import { type RpcError, StatusCode } from "#proto";
import type { Attachment, ConnectionSlot } from "#rpc";
import type { Authorizer } from "../api/authorizer.js";
import type { Caller } from "../api/call.js";
import { metadataOf } from "../api/client-metadata.js";
import type { Holdings } from "./holdings.js";
import { type MeteredMethod, Session } from "./session.js";
import { subjectOf } from "./subject.js";

type Peer = Pick<Caller, "commonName" | "origin" | "remote">;

/** The sessions of one connection, by user. */
class Sessions implements Attachment {
  readonly byUser = new Map<string, Session>();
  /** The session of the last call, and the credentials by which it was chosen. */
  last: Session | undefined = undefined;
  lastToken: string | undefined = undefined;
  lastEpoch = 0;

  /** @param own the share of the connection's certificate or address */
  constructor(
    readonly own: Share,
    private readonly connection: SeatedConnection | undefined,
    private readonly seating: Seating,
  ) {}

  onClosed(): void {
    if (this.connection !== undefined) this.seating.leave(this.connection);
    for (const session of this.byUser.values()) session.usage.connections--;
  }
}

export class Clients {
  readonly usage: UsageTable;
  /** Stands in for the connection of calls that have none. */
  private readonly noConnection: ConnectionSlot = { attachment: undefined, account: OWN_ACCOUNT };

  constructor(
    private readonly authorizer: Pick<Authorizer, "epoch" | "identify">,
    private readonly holdings: Holdings,
    private readonly clock: Clock,
  ) {
    this.usage = new UsageTable(clock.now());
  }

  /** Counts a new call, and sets its meter and its subject. */
  attribute(call: Caller, method: MeteredMethod, message: Uint8Array): Session {
    const session = this.sessionOf(call);
    const subject = subjectOf(method.subject, message);
    const prefixBytes = subject === undefined ? 0 : prefixLength(subject, 1, 1 + subject[0]);
    const meter = session.meterOf(method, subject ?? EMPTY_BYTES, 1, prefixBytes);
    meter.onReceived(message.length);
    call.meter = meter;
    call.subject = subject;
    return session;
  }

  /** Counts a new connection. Returns false if it must be closed. */
  accept(connection: Peer & ConnectionSlot & SeatedConnection): boolean {
    const { own } = this.sessionsOf(connection, connection);
    return this.holdings.seating.accept(connection, own, this.clock.now());
  }

  /** Counts the call's connection for its client. Returns an error if that has too many. */
  seat(call: Caller, session: Session, method: MeteredMethod): RpcError | undefined {
    const { holdings } = this;
    const sessions = this.sessionsOf(call.connectionSlot ?? this.noConnection, call);
    const { own } = sessions;
    const connection = call.connectionSlot?.seat;
    const users = [...sessions.byUser.values()].filter(({ share }) => share.client !== own.client);
    const owner = users.length === 1 ? users[0].share : own;
    // A proxy's connection counts for none of its users, so that it is not closed because of one of them.
    if (connection !== undefined && users.length > 1) holdings.seating.place(connection, own);
    const scarcity = connection && holdings.seating.claim(connection, owner);
    session.isSeated = scarcity === undefined;
    const error = scarcity && holdings.report(owner, "connections", scarcity);
    // With this code, a client retries its watch stream until a half-open connection has been closed.
    return error && method.kind === "bidi" ? { ...error, code: StatusCode.Unavailable } : error;
  }

  /** Returns the memory that closing a connection takes from the clients that hold too much. */
  excessBytes({ attachment }: { readonly attachment?: object | undefined }): number {
    if (!(attachment instanceof Sessions)) return 0;
    const shares = [attachment.own, ...Array.from(attachment.byUser.values(), ({ share }) => share)];
    const heavy = shares.filter((share) => this.holdings.ledger.isHeavy(share));
    return heavy.reduce((sum, { bytes, leases }) => sum + bytes - leases * HELD_BYTES.leases, 0);
  }

  private sessionsOf(slot: ConnectionSlot, peer: Peer): Sessions {
    const { holdings } = this;
    slot.attachment ??= new Sessions(
      holdings.newShare(nameOf(peer), hostOf(peer)),
      slot.seat,
      holdings.seating,
    );
    return slot.attachment as Sessions;
  }

  private sessionOf(call: Caller): Session {
    const slot = call.connectionSlot ?? this.noConnection;
    const sessions = this.sessionsOf(slot, call);
    const { epoch } = this.authorizer;
    const { token } = metadataOf(call);
    if (sessions.last !== undefined && sessions.lastToken === token && sessions.lastEpoch === epoch)
      return sessions.last;
    const user = this.authorizer.identify(call)?.user || nameOf(call);
    const session = sessions.byUser.get(user) ?? this.open(user, hostOf(call));
    sessions.byUser.set(user, session);
    slot.account = session;
    sessions.last = session;
    sessions.lastToken = token;
    sessions.lastEpoch = epoch;
    return session;
  }

  private open(user: string, address: string): Session {
    const usage = this.usage.client(user, address);
    usage.connections++;
    return new Session(user, address, this.holdings.newShare(user, address), usage, this.usage, this.clock);
  }
}

function nameOf({ commonName, origin }: Peer): string {
  return commonName ?? origin?.commonName ?? "";
}

function hostOf({ origin, remote }: Peer): string {
  return addressOf(origin?.remote ?? remote);
}
