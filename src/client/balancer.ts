// Chooses the connection of a call. Every endpoint has at most one. Calls go round-robin over those that are ready (link.ts). While there
// is none, the balancer dials all endpoints at once, and callers wait until one is ready or their time is over. An endpoint whose
// connection is lost is dialled again, with growing pauses, until it is connected.

import { errorText, listenForAbort } from "#base";
import { StatusCode } from "#proto";
import type { ResolvedConfig } from "./config.js";
import { parseEndpoint } from "./endpoint.js";
import { canceled, deadlineExceeded, UnreachableError } from "./errors.js";
import { isSlow } from "./fitness.js";
import { Link, type LinkOwner, LOOKS } from "./link.js";
import { StatusBoard } from "./status.js";
import { CallFailure, type Target } from "./transport.js";
import { timerMs } from "./within.js";

const REDIAL_MS_MIN = 50;
const REDIAL_MS_MAX = 3000;
const REDIAL_GROWTH = 1.6;
/** Time between two looks of a client that does not look for silent members. */
const LOOK_MS = 250;

class Endpoint {
  link: Link | undefined;
  redialMs = REDIAL_MS_MIN;
  timer: NodeJS.Timeout | undefined;
  /** Why it cannot be used; undefined when it can, or was not tried yet. */
  failure: CallFailure | undefined;

  constructor(readonly name: string) {}
}

/** Which connection a call wants. */
export interface Wish {
  /** Absent: any. */
  readonly endpoint?: string | undefined;
  /** Only a member with a leader can serve the call. Others are taken if there is no other place to wait for. */
  readonly needsLeader: boolean;
}

interface Waiter {
  readonly endpoint: string | undefined;
  ready(): void;
}

export class Balancer implements LinkOwner {
  readonly status = new StatusBoard();
  private endpoints: Endpoint[];
  /** Endpoints that calls named and that are not in the list. They stay while they are connected, or a call waits for them. */
  private readonly extra = new Map<string, Endpoint>();
  private readonly waiters = new Set<Waiter>();
  /** Links that take no new calls, and have some to finish. */
  private readonly draining = new Set<Link>();
  private next = 0;
  isClosed = false;
  /** Some endpoint has been connected, so the client itself is set up well. */
  private wasReached = false;
  /** Runs while something is open. */
  private looks: NodeJS.Timeout | undefined;

  /** @param metadata of the questions whether a member can serve */
  constructor(
    private readonly config: ResolvedConfig,
    readonly metadata: LinkOwner["metadata"],
  ) {
    checkReadable(config.endpoints);
    this.endpoints = [...new Set(config.endpoints)].map((name) => new Endpoint(name));
  }

  get endpointCount(): number {
    return this.endpoints.length;
  }

  get endpointNames(): string[] {
    return this.endpoints.map((endpoint) => endpoint.name);
  }

  get isReady(): boolean {
    return this.endpoints.some(({ link }) => link?.state === "ready");
  }

  /** Replaces the list. Connections to endpoints that stay are kept; the others are closed after their writes. */
  setEndpoints(names: readonly string[]): void {
    checkReadable(names);
    const before = this.endpoints;
    const kept = new Map(before.map((endpoint) => [endpoint.name, endpoint]));
    this.endpoints = [...new Set(names)].map((name) => {
      const endpoint = kept.get(name) ?? this.extra.get(name) ?? new Endpoint(name);
      this.extra.delete(name);
      return endpoint;
    });
    for (const endpoint of before) if (!this.endpoints.includes(endpoint)) this.drop(endpoint);
    const links = this.endpoints.flatMap(({ link }) => link ?? []);
    if (this.waiters.size > 0 || links.some(({ connectedAt }) => connectedAt !== undefined)) this.connect();
    this.onBusy();
  }

  connect(): void {
    this.dialAll(this.endpoints);
  }

  get lastFailure(): CallFailure | undefined {
    return this.endpoints.find((endpoint) => endpoint.failure !== undefined)?.failure;
  }

  /**
   * A connection that takes calls. Waits for one, without `timeoutMs` as long as `unreachableAfterMs`.
   * @throws EtcdError when the time is over, when `signal` is aborted, or when the balancer is closed
   */
  async pick(wish: Wish, timeoutMs: number | undefined, signal: AbortSignal | undefined): Promise<Link> {
    const ready = this.readyPick(wish);
    if (ready !== undefined) return ready;
    const limit = timeoutMs ?? this.config.unreachableAfterMs;
    // If the program itself stood still, no more than this counts, unless its caller has set a deadline.
    const step = timeoutMs === undefined ? limit / LOOKS : limit;
    for (let waited = 0; ; ) {
      const candidates = this.candidates(wish.endpoint);
      if (this.isClosed || signal?.aborted) throw canceled(signal, whyWaiting(candidates));
      this.dialAll(candidates);
      const left = limit - waited;
      if (left <= 0 || this.isHopeless(candidates)) {
        const error = this.unreachable(wish.endpoint);
        throw timeoutMs === undefined || left > 0 ? error : deadlineExceeded(error);
      }
      const began = performance.now();
      await this.wait(wish.endpoint, Math.min(left, step), signal);
      waited += Math.min(performance.now() - began, step);
      const found = this.readyPick(wish);
      if (found !== undefined) return found;
    }
  }

  /** The next ready connection in turn. If there is none: one that is to be avoided, or undefined when it is better to wait. */
  readyPick({ endpoint: name, needsLeader }: Wish): Link | undefined {
    // Its connections refuse all calls, as if another one could take them.
    if (this.isClosed) return undefined;
    if (name !== undefined) {
      const { link } = this.named(name);
      return link?.state === "dialing" ? undefined : link;
    }
    const count = this.endpoints.length;
    let avoided: Link | undefined;
    for (let i = 0; i < count; i++) {
      const { link } = this.endpoints[(this.next + i) % count];
      if (link === undefined || link.state === "dialing") continue;
      if (link.state === "ready") {
        this.next = (this.next + i + 1) % count;
        return link;
      }
      if (avoided === undefined || link.state === "unable") avoided = link;
    }
    return needsLeader && avoided?.state === "unable" ? undefined : avoided;
  }

  close(): void {
    this.isClosed = true;
    this.stopLooking();
    this.status.end();
    const failure = new CallFailure(StatusCode.Canceled, "the client was closed");
    for (const endpoint of [...this.endpoints, ...this.extra.values()]) {
      clearTimeout(endpoint.timer);
      endpoint.link?.close(failure);
    }
    for (const link of this.draining) link.close(failure);
    for (const waiter of this.waiters) waiter.ready();
  }

  onBusy(): void {
    if (this.looks === undefined && this.isWatchful) this.startLooking();
  }

  onChange(link: Link): void {
    const { state, cause } = link;
    if (state === "draining") this.draining.add(link);
    else if (state === "closed") this.draining.delete(link);
    const endpoint = this.known(link.endpoint);
    if (endpoint?.link !== link || this.isClosed) return;
    endpoint.failure = cause;
    this.status.set(endpoint.name, state === "ready" ? "connected" : "disconnected", cause?.reason);
    if (link.isAvoided) this.startLooking();
    this.wasReached ||= state === "ready";
    if (state === "draining" || state === "closed") this.lost(endpoint, link);
    if (state === "closed" && cause?.isLasting !== true) return;
    for (const waiter of this.waiters)
      if (waiter.endpoint === undefined || waiter.endpoint === endpoint.name) waiter.ready();
  }

  onStuck(link: Link): void {
    for (const { link: other } of this.endpoints) if (other !== link) other?.ask();
  }

  onFit(link: Link): void {
    if (!this.endpoints.some((endpoint) => endpoint.link === link)) return;
    for (const { link: other } of this.endpoints) if (other !== link) other?.leave();
  }

  /** Names every endpoint and why it cannot be used. */
  unreachable(name: string | undefined): UnreachableError {
    const candidates = this.candidates(name);
    const text = describeFailures(candidates);
    // What does not answer in time may be a cluster that starts on a busy machine.
    const mayBeThere = candidates.some(({ failure }) => failure === undefined || isSlow(failure));
    return new UnreachableError(text, this.isHopeless(candidates), this.wasReached || mayBeThere);
  }

  /** Whether no endpoint can be reached before something is changed in the client. */
  private isHopeless(candidates: readonly Endpoint[]): boolean {
    return !this.wasReached && candidates.every(({ failure }) => failure?.isLasting === true);
  }

  private get links(): Link[] {
    return [...this.endpoints, ...this.extra.values()].flatMap(({ link }) => link ?? []);
  }

  /** Whether there is another member to go to when one is silent. */
  private get isWatchful(): boolean {
    return this.endpoints.length > 1 && this.config.silentAfterMs > 0;
  }

  private startLooking(): void {
    if (this.looks !== undefined || this.isClosed) return;
    const { silentAfterMs } = this.config;
    this.looks = setInterval(
      () => this.look(),
      silentAfterMs === 0 ? LOOK_MS : silentAfterMs / LOOKS,
    ).unref();
  }

  private look(): void {
    const { isWatchful, links } = this;
    for (const link of links) link.look(isWatchful);
    if (!links.some((link) => link.isAvoided || (isWatchful && link.isBusy))) this.stopLooking();
  }

  private stopLooking(): void {
    clearInterval(this.looks);
    this.looks = undefined;
  }

  private candidates(name: string | undefined): Endpoint[] {
    return name === undefined ? this.endpoints : [this.named(name)];
  }

  private known(name: string): Endpoint | undefined {
    return this.endpoints.find((endpoint) => endpoint.name === name) ?? this.extra.get(name);
  }

  private named(name: string): Endpoint {
    const known = this.known(name);
    if (known !== undefined) return known;
    parseEndpoint(name);
    const added = new Endpoint(name);
    this.extra.set(name, added);
    return added;
  }

  private wait(name: string | undefined, ms: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const waiter: Waiter = {
        endpoint: name,
        ready: () => {
          this.waiters.delete(waiter);
          clearTimeout(timer);
          stopListening?.();
          resolve();
        },
      };
      const timer = setTimeout(waiter.ready, timerMs(Math.ceil(ms)));
      const stopListening = signal && listenForAbort(signal, waiter.ready);
      this.waiters.add(waiter);
    });
  }

  /**
   * The endpoint that is dialled first usually connects first, and gets the waiting calls and streams. Starting at
   * a random one keeps short-lived clients, and the watches of all clients, from piling up on one member.
   */
  private dialAll(endpoints: readonly Endpoint[]): void {
    const first = Math.floor(Math.random() * endpoints.length);
    for (let i = 0; i < endpoints.length; i++) this.dial(endpoints[(first + i) % endpoints.length]);
  }

  private dial(endpoint: Endpoint): void {
    if (this.isClosed || endpoint.link !== undefined || endpoint.timer !== undefined) return;
    const target = targetOf(endpoint.name, this.config.tls !== undefined);
    if (target instanceof CallFailure) {
      endpoint.failure = target;
      this.status.set(endpoint.name, "disconnected", target.reason);
    } else endpoint.link = new Link(endpoint.name, target, this.config, this);
  }

  /** The endpoint has left the list. */
  private drop(endpoint: Endpoint): void {
    const { link } = endpoint;
    endpoint.link = undefined;
    clearTimeout(endpoint.timer);
    this.status.forget(endpoint.name);
    link?.retire();
  }

  private lost(endpoint: Endpoint, { connectedAt }: Link): void {
    endpoint.link = undefined;
    if (this.forget(endpoint)) return;
    if (connectedAt === undefined) return this.redialLater(endpoint);
    // Something that ends every connection soon, such as a proxy without a member behind it, is dialled at once only the first time.
    if (performance.now() - connectedAt >= REDIAL_MS_MAX) endpoint.redialMs = REDIAL_MS_MIN;
    else if (endpoint.redialMs > REDIAL_MS_MIN) return this.redialLater(endpoint);
    else endpoint.redialMs *= REDIAL_GROWTH;
    this.dial(endpoint);
  }

  /** Forgets an endpoint that only calls have named, if none waits for it. Returns whether it did. */
  private forget(endpoint: Endpoint): boolean {
    const { name } = endpoint;
    if (this.extra.get(name) !== endpoint || [...this.waiters].some((waiter) => waiter.endpoint === name))
      return false;
    this.extra.delete(name);
    this.status.forget(name);
    return true;
  }

  private redialLater(endpoint: Endpoint): void {
    const pause = endpoint.redialMs * (0.8 + 0.4 * Math.random());
    endpoint.redialMs = Math.min(endpoint.redialMs * REDIAL_GROWTH, REDIAL_MS_MAX);
    endpoint.timer = setTimeout(() => {
      endpoint.timer = undefined;
      this.dial(endpoint);
    }, pause);
    // Callers that wait have a timer of their own; an idle client must not keep the process alive.
    endpoint.timer.unref();
  }
}

function describeFailures(endpoints: readonly Endpoint[]): string {
  const causes = endpoints.map(({ name, failure }) => `${name}: ${failure?.reason ?? "no answer"}`);
  const isReached = endpoints.some(({ link }) => link?.state === "unable");
  return `etcdclient: ${isReached ? "no endpoint can serve" : "cannot reach"} ${causes.join("; ")}`;
}

/** What a call has waited for, if that is known. */
function whyWaiting(endpoints: readonly Endpoint[]): string | undefined {
  return endpoints.some(({ failure }) => failure !== undefined) ? describeFailures(endpoints) : undefined;
}

/** Where an endpoint is, or why its text does not say so. */
function targetOf(name: string, tls: boolean): Target | CallFailure {
  try {
    return parseEndpoint(name, tls);
  } catch (error) {
    const text = errorText(error);
    return new CallFailure(StatusCode.Unavailable, text, true, text, true);
  }
}

/** One endpoint that cannot be read is like a member that is down. @throws Error if no other is left */
function checkReadable(names: readonly string[]): void {
  if (names.every((name) => targetOf(name, false) instanceof CallFailure)) parseEndpoint(names[0]);
}
