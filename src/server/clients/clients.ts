// Attributes each call to a client, for fair scheduling, throttling and usage accounting. A client is
// identified by its user, or else by its certificate's common name, or else by its address. Only verified
// names count, so nobody can use up another client's share. This runs once per call.

import { type Clock, EMPTY_BYTES } from "#base";
import { prefixLength, targetOf, UsageTable } from "#fairness";
import type { Attachment, ConnectionSlot } from "#rpc";
import type { Authorizer } from "../api/authorizer.js";
import type { Caller } from "../api/call.js";
import { metadataOf } from "../api/client-metadata.js";
import { LOCAL, type MeteredMethod, Principal, Session } from "./session.js";
import { subjectOf } from "./subject.js";

/** The sessions of one connection, by user. */
class Sessions implements Attachment {
  readonly byUser = new Map<string, Session>();
  /** The session of the last call, and the credentials by which it was chosen. */
  last: Session | undefined = undefined;
  lastToken: string | undefined = undefined;
  lastEpoch = 0;

  constructor(private readonly close: (session: Session) => void) {}

  onClosed(): void {
    for (const session of this.byUser.values()) this.close(session);
  }
}

export class Clients {
  readonly usage: UsageTable;
  /** The principals that have an open connection. */
  private readonly principals = new Map<string, Principal>();
  /** Stands in for the connection of calls that have none. */
  private readonly noConnection: ConnectionSlot = { attachment: undefined };

  constructor(
    private readonly authorizer: Pick<Authorizer, "epoch" | "identify">,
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

  private sessionOf(call: Caller): Session {
    const slot = call.connectionSlot ?? this.noConnection;
    slot.attachment ??= new Sessions(this.close);
    const sessions = slot.attachment as Sessions;
    const { epoch } = this.authorizer;
    const { token } = metadataOf(call);
    if (sessions.last !== undefined && sessions.lastToken === token && sessions.lastEpoch === epoch)
      return sessions.last;
    const user = this.authorizer.identify(call)?.user || (call.commonName ?? "");
    const session = sessions.byUser.get(user) ?? this.open(user, addressOf(call));
    sessions.byUser.set(user, session);
    sessions.last = session;
    sessions.lastToken = token;
    sessions.lastEpoch = epoch;
    return session;
  }

  private open(user: string, address: string): Session {
    const name = targetOf({ user, address });
    const principal = this.principals.get(name) ?? new Principal(name);
    this.principals.set(name, principal);
    principal.sessions++;
    const usage = this.usage.client(user, address);
    usage.connections++;
    return new Session(user, address, principal, usage, this.usage, this.clock);
  }

  private readonly close = ({ principal, usage }: Session): void => {
    usage.connections--;
    if (--principal.sessions === 0) this.principals.delete(principal.name);
  };
}

/** The host of `host:port`, without the brackets of IPv6. */
function addressOf({ remote }: Caller): string {
  return /^\[?(.*?)\]?:\d+$/.exec(remote ?? "")?.[1] ?? LOCAL;
}
