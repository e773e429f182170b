// Attributes each call to a client, for fair scheduling, throttling and usage accounting. A client is
// identified by its user, or else by its certificate's common name, or else by its address. Only verified
// names count, so no client can use up another one's share. This runs once per call, and the call's connection
// is charged to the same client from then on.

import { type Clock, EMPTY_BYTES } from "#base";
import { addressOf, OWN_ACCOUNT, prefixLength, UsageTable } from "#fairness";
import type { Attachment, ConnectionSlot } from "#rpc";
import type { Authorizer } from "../api/authorizer.js";
import type { Caller } from "../api/call.js";
import { metadataOf } from "../api/client-metadata.js";
import { type MeteredMethod, Session } from "./session.js";
import { subjectOf } from "./subject.js";

/** The sessions of one connection, by user. */
class Sessions implements Attachment {
  readonly byUser = new Map<string, Session>();
  /** The session of the last call, and the credentials by which it was chosen. */
  last: Session | undefined = undefined;
  lastToken: string | undefined = undefined;
  lastEpoch = 0;

  onClosed(): void {
    for (const session of this.byUser.values()) session.usage.connections--;
  }
}

export class Clients {
  readonly usage: UsageTable;
  /** Stands in for the connection of calls that have none. */
  private readonly noConnection: ConnectionSlot = { attachment: undefined, account: OWN_ACCOUNT };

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
    slot.attachment ??= new Sessions();
    const sessions = slot.attachment as Sessions;
    const { epoch } = this.authorizer;
    const { token } = metadataOf(call);
    if (sessions.last !== undefined && sessions.lastToken === token && sessions.lastEpoch === epoch)
      return sessions.last;
    const user = this.authorizer.identify(call)?.user || (call.commonName ?? call.origin?.commonName ?? "");
    const session =
      sessions.byUser.get(user) ?? this.open(user, addressOf(call.origin?.remote ?? call.remote));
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
    return new Session(user, address, usage, this.usage, this.clock);
  }
}
