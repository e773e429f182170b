// The etcdtspb.Clients service, which etcd does not have. It reports which clients cause the load on this
// member, and lets an operator throttle them. User names and key prefixes reveal what other tenants do, so
// while authentication is enabled, only root sees all clients. Any other user sees only itself.

import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Clock, concatBytes, EMPTY_BYTES, prefixEnd, utf8 } from "#base";
import { ANY_CLIENT, type ClientUsage, limitFault, normalAddress, type Rates, weightOf } from "#fairness";
import { clientspb, encodeHeaderExtension, messageBytes, Operation, rpcpb, StatusCode } from "#proto";
import type { Clients } from "../clients/clients.js";
import { sessionOf } from "../clients/session.js";
import type { Throttling } from "../clients/throttling.js";
import { THROTTLE_MS_MAX, TOP_CLIENTS_MAX } from "../limits.js";
import type { Quotas, QuotaUse } from "../quotas/quotas.js";
import { decodeMessage, type UnaryCall } from "./call.js";
import { type Responder, WriteReply } from "./responder.js";
import type { WatchService } from "./watch.js";

const TOP_CLIENTS_DEFAULT = 20;

interface Ranked {
  readonly client: ClientUsage;
  readonly rates: Rates;
  readonly watchers: number;
}

export class ClientsService {
  constructor(
    private readonly clients: Clients,
    private readonly throttling: Throttling,
    private readonly watch: Pick<WatchService, "streams">,
    private readonly quotas: Quotas | undefined,
    private readonly responder: Responder,
    private readonly clock: Clock,
  ) {}

  top(call: UnaryCall, message: Uint8Array): void {
    const request = decodeMessage(clientspb.TopRequestSchema, message);
    const { authorizer } = this.responder;
    const seesAll = authorizer.rejection(call, "root") === undefined;
    const user = authorizer.identify(call)?.user;
    const address = sessionOf(call)?.address;
    const ranked = this.ranked().filter(({ client }) => seesAll || client.user === user);
    const shown = ranked.slice(0, Math.min(request.limit || TOP_CLIENTS_DEFAULT, TOP_CLIENTS_MAX));
    const limits = this.throttling.limits.filter(
      (one) =>
        seesAll || [user, ANY_CLIENT].includes(one.user) || [address, ANY_CLIENT].includes(one.address),
    );
    const fields = {
      clients: shown.map((one) => this.describe(one)),
      count: ranked.length,
      limits,
      enforcesQuotas: this.quotas !== undefined,
      quotas: this.quotasFor(call, request),
    };
    this.responder.respond(call, messageBytes(clientspb.TopResponseSchema, fields));
  }

  /** A user sees the use of the prefixes that it may read in full. */
  private quotasFor(call: UnaryCall, { quotaLimit, quotaPrefix }: clientspb.TopRequest): QuotaUse[] {
    const { authorizer } = this.responder;
    const identity = authorizer.identify(call);
    if (this.quotas === undefined || identity === undefined || quotaLimit === 0) return [];
    const mayRead = (prefix: Uint8Array): boolean =>
      authorizer.rangeRejection(identity, prefix, prefixEnd(prefix)) === undefined;
    if (quotaPrefix.length === 0) return this.quotas.fullest(quotaLimit, mayRead);
    const found = this.quotas.find(quotaPrefix);
    return found !== undefined && mayRead(quotaPrefix) ? [found] : [];
  }

  /** Proposes the limit in an entry that Go members apply too: see state/throttles.ts. */
  throttle(call: UnaryCall, message: Uint8Array): void {
    const { limit, durationMs } = decodeMessage(clientspb.ThrottleRequestSchema, message);
    const reject = (why: string): void =>
      call.fail(StatusCode.InvalidArgument, `etcdserver: invalid throttle: ${why}`);
    if (limit === undefined) return reject("the request has no limit");
    const fault = limitFault(limit, durationMs !== 0n);
    if (fault !== undefined) return reject(fault);
    if (durationMs < 0n || durationMs > THROTTLE_MS_MAX)
      return reject("the duration must be between 0 and 30 days; --client-limits sets permanent limits");
    const { user, requestsPerSecond, bytesPerSecond } = limit;
    const nowMs = BigInt(Math.floor(this.clock.wallTime()));
    const address = normalAddress(limit.address) ?? "";
    const entry = messageBytes(clientspb.ThrottleEntrySchema, {
      limit: { user, address, requestsPerSecond, bytesPerSecond, expiresMs: nowMs + durationMs },
      nowMs,
    });
    const { authorizer, replica } = this.responder;
    const header = concatBytes([
      authorizer.identify(call)?.caller ?? EMPTY_BYTES,
      encodeHeaderExtension(entry),
    ]);
    const listAlarms = Operation.Alarm.encode({ action: rpcpb.AlarmRequest_AlarmAction.GET });
    replica.propose(Operation.Alarm, listAlarms, new WriteReply(call, this.responder), header);
  }

  /** Returns all clients, the heaviest first. Idle ones are ranked by their number of watchers and leases. */
  private ranked(): Ranked[] {
    const { usage } = this.clients;
    const nowMs = this.clock.now();
    const watchers = new Map<ClientUsage | undefined, number>();
    for (const [call, count] of this.watch.streams()) {
      const client = sessionOf(call)?.usage;
      watchers.set(client, (watchers.get(client) ?? 0) + count);
    }
    const all = [...usage.clients.values()].map((client) => ({
      client,
      rates: usage.ratesOf(client.rows.values(), nowMs),
      watchers: watchers.get(client) ?? 0,
    }));
    const held = (one: Ranked): number => one.watchers + one.client.leases;
    return all.sort((a, b) => weightOf(b.rates) - weightOf(a.rates) || held(b) - held(a));
  }

  private describe({ client, rates, watchers }: Ranked): MessageInitShape<typeof clientspb.ClientSchema> {
    const nowMs = this.clock.now();
    const activities = [...client.rows.values()].map((row) => ({
      method: row.method,
      keyPrefix: utf8(row.prefix),
      rates: this.clients.usage.ratesOf([row], nowMs),
    }));
    activities.sort((a, b) => weightOf(b.rates) - weightOf(a.rates));
    const { user, address, connections, leases } = client;
    return { user, address, connections, watchers, leases, rates, activities };
  }
}
