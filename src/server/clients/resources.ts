// Applies the decisions of fairness/ledger.ts and fairness/connection-tracker.ts to calls. It finds each
// client's caps in --client-limits, and reports rejections to the client and in the log.

import { type Clock, LimitedLog } from "#base";
import type { Environment } from "#config";
import {
  type Caps,
  ConnectionTracker,
  Consumer,
  type HeldKind,
  Ledger,
  limitedClient,
  limitOf,
  type MemoryGauge,
  parseLimit,
  type Scarcity,
  STREAMS_GUARANTEED,
  targetOf,
} from "#fairness";
import { type RpcError, tooMuchHeld } from "#proto";
import type { Caller } from "../api/call.js";
import { metadataOf } from "../api/client-metadata.js";
import { SHORTAGE_LOG_INTERVAL_MS } from "../limits.js";
import { sessionOf } from "./session.js";

type StreamMethod = keyof typeof STREAMS_GUARANTEED;

const NO_CAPS: Caps = {};

export class ClientResources {
  readonly ledger: Ledger;
  readonly tracker: ConnectionTracker;
  /** By target. */
  private readonly caps = new Map<string, Caps>();
  /** One for each kind, so that one leak does not hide another. */
  private readonly logs: Record<HeldKind, LimitedLog>;
  /** The leaks that have been logged since `loggedSinceMs`. The rate limit of the logs bounds their number. */
  private readonly logged = new Set<string>();
  private loggedSinceMs = Number.NEGATIVE_INFINITY;
  private readonly clock: Clock;

  constructor(
    memory: MemoryGauge,
    { clock, config, logger }: Pick<Environment, "clock" | "config" | "logger">,
  ) {
    this.clock = clock;
    this.ledger = new Ledger(memory);
    this.tracker = new ConnectionTracker(this.ledger);
    const log = (): LimitedLog => new LimitedLog(logger, clock);
    this.logs = { connections: log(), watchers: log(), leases: log(), streams: log() };
    for (const limit of config.clientLimits.map(parseLimit)) {
      const target = targetOf(limit);
      if (limit.caps !== undefined) this.caps.set(target, { ...this.caps.get(target), ...limit.caps });
    }
  }

  /** The users that fall under the caps of an address count as one client. */
  newConsumer(user: string, address: string): Consumer {
    const capped = limitedClient(this.caps, user, address);
    if (capped === undefined) return new Consumer(targetOf({ user, address }), NO_CAPS);
    return new Consumer(capped, limitOf(this.caps, capped)!);
  }

  /** Returns an error if the client may not add one of this kind. `besideCount` is as in `Ledger.scarcity`. */
  rejection(consumer: Consumer, kind: HeldKind, besideCount: number): RpcError | undefined {
    const scarcity = this.ledger.scarcity(consumer, kind, besideCount);
    return scarcity && this.report(consumer, kind, scarcity);
  }

  /** Returns an error if the caller may not open another Watch or LeaseKeepAlive stream. */
  streamRejection(call: Caller, method: StreamMethod): RpcError | undefined {
    const session = sessionOf(call);
    const count = session?.streams[method].get(metadataOf(call).forwardedFor) ?? 0;
    if (count < STREAMS_GUARANTEED[method]) return undefined;
    return session && this.rejection(session.consumer, "streams", count);
  }

  /** Counts such a stream as opened or closed. */
  countStream(call: Caller, method: StreamMethod, change: 1 | -1): void {
    const session = sessionOf(call);
    if (session === undefined) return;
    const { forwardedFor } = metadataOf(call);
    const count = (session.streams[method].get(forwardedFor) ?? 0) + change;
    if (count > 0) session.streams[method].set(forwardedFor, count);
    else session.streams[method].delete(forwardedFor);
    this.ledger.add(session.consumer, "streams", change);
  }

  report({ caps, client }: Consumer, kind: HeldKind, scarcity: Scarcity): RpcError {
    const held = this.ledger.heldBy(client);
    const cause =
      scarcity === "cap"
        ? `--client-limits allows ${kind}=${caps[kind]}`
        : `the member is short of ${scarcity}`;
    this.logOnce(client, kind, cause);
    return tooMuchHeld(client, held, cause);
  }

  /** A client that ignores its rejections gets thousands per second, and they all say the same. */
  private logOnce(client: string, kind: HeldKind, cause: string): void {
    const nowMs = this.clock.now();
    if (nowMs - this.loggedSinceMs >= SHORTAGE_LOG_INTERVAL_MS) {
      this.logged.clear();
      this.loggedSinceMs = nowMs;
    }
    const leak = `${kind} ${cause} ${client}`;
    if (this.logged.has(leak)) return;
    this.logs[kind].warn("limited a client that holds too much", () => {
      this.logged.add(leak);
      const remedy = "fix the client's leak, or raise the limit";
      return { client, ...this.ledger.heldBy(client), cause, remedy };
    });
  }
}
