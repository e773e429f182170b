// A simulated client of the cluster under test. It sends a random request, waits for the response or times
// out, pauses, and sends the next one. It stays with one member until a call to that member fails.

import type { SeededRandom } from "#base";
import { type Caller, REFUSED } from "./caller.js";
import { EventKind } from "./event-queue.js";
import type { Op, OperationRecord } from "./history.js";
import type { Host } from "./host.js";
import type { Knowledge } from "./knowledge.js";
import { around, type Plan } from "./plan.js";
import { Workload } from "./workload.js";
import type { World } from "./world.js";

/** Longer than a member keeps any request. */
const LONG_TIMEOUT_MS = 15_000;

export interface ClientParts {
  readonly world: World;
  readonly plan: Plan;
  readonly caller: Caller;
  readonly knowledge: Knowledge;
  /** Members that the client may call now. */
  readonly endpoints: () => readonly Host[];
  /** The leader, which alone renews leases. */
  readonly leader: () => Host | undefined;
  /** Returns whether another operation may begin, and counts it. */
  readonly mayAsk: () => boolean;
}

export class KvClient {
  private readonly random: SeededRandom;
  private readonly workload: Workload;
  private endpoint: Host | undefined;
  private isAsleep = false;

  constructor(
    private readonly id: number,
    private readonly parts: ClientParts,
  ) {
    this.random = parts.world.fork(`client ${id}`);
    this.workload = new Workload(id, parts.plan, parts.world.fork(`workload ${id}`), parts.knowledge);
  }

  start(): void {
    this.parts.world.after(this.random.float() * 1000, EventKind.Client, () => this.ask());
  }

  /** Continues a client that had stopped because no operations were left. */
  wake(): void {
    if (this.isAsleep) this.ask();
  }

  private ask(followUp?: Op): void {
    const { parts, random } = this;
    this.isAsleep = !parts.mayAsk();
    if (this.isAsleep) return;
    const endpoints = parts.endpoints();
    const isUsable = this.endpoint !== undefined && endpoints.includes(this.endpoint);
    if (!isUsable || random.below(20) === 0) this.endpoint = endpoints[random.below(endpoints.length)];
    const op = followUp ?? this.workload.next();
    if (op.type === "leaseRevoke") parts.knowledge.forgetLease(op.id);
    const timeoutMs = random.below(4) === 0 ? 500 + random.below(3000) : LONG_TIMEOUT_MS;
    const isLeaders = op.type === "leaseKeepAlive" || op.type === "leaseTimeToLive";
    const leader = isLeaders && random.below(5) !== 0 ? parts.leader() : undefined;
    const endpoint = leader ?? this.endpoint;
    if (endpoint === undefined) this.later();
    else parts.caller.call(this.id, endpoint, op, timeoutMs, (record) => this.responded(record));
  }

  private responded(record: OperationRecord): void {
    const { parts } = this;
    const { outcome } = record;
    if (outcome.kind === "ok") parts.knowledge.learn(outcome.result);
    else if (outcome.kind === "unknown" || !outcome.isDefinite) this.endpoint = undefined;
    else if (outcome.message === REFUSED) return this.tryAnother();
    const followUp = this.followUpOf(record);
    if (followUp === undefined) this.later();
    else parts.world.after(0, EventKind.Client, () => this.ask(followUp));
  }

  /** Asks about a lease right after its grant or revocation, which the leader may not have committed yet. */
  private followUpOf({ op, outcome }: OperationRecord): Op | undefined {
    if (outcome.kind !== "ok") return undefined;
    const { result } = outcome;
    const id = op.type === "leaseRevoke" ? op.id : result.type === "leaseGrant" ? result.id : undefined;
    if (id === undefined) return undefined;
    return this.random.below(3) > 0
      ? { type: "leaseKeepAlive", id }
      : { type: "leaseTimeToLive", id, keys: false };
  }

  /**
   * Tries the next endpoint after a refused connection. Like a client library, it reports an error after
   * trying all.
   */
  private tryAnother(): void {
    this.endpoint = undefined;
    this.parts.world.after(20 + this.random.float() * 200, EventKind.Client, () => this.ask());
  }

  private later(): void {
    this.parts.world.after(this.pause(), EventKind.Client, () => this.ask());
  }

  private pause(): number {
    const { plan } = this.parts;
    const mean = (plan.safetyMs * plan.clients) / plan.operations;
    if (this.random.float() < plan.burstiness) return this.random.float() * 3;
    return around(this.random, mean / (1 - plan.burstiness));
  }
}
