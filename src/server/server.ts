// One etcd server: the replicated log, the state that its entries change, its background duties, and the services that clients call. Built
// from the files that boot/ has opened; embed/ gives it listeners.

import type { TokenProvider } from "#auth";
import type { Clock, Failure } from "#base";
import type { Environment } from "#config";
import type { PeerHost } from "#peer";
import { Replica, type ReplicaEnvironment } from "#replica";
import { State } from "#state";
import { Services } from "./api/services.js";
import type { PasswordHasher } from "./auth/password-hash.js";
import type { Booted } from "./boot/boot.js";
import { closeAll, inTurn } from "./boot/open-files.js";
import { KEPT_INDEX_KEYS_MIN } from "./limits.js";
import { withRemedies } from "./lost-data.js";
import { createPeerHost } from "./peer-host.js";
import type { OtherMembers } from "./peers.js";
import { type BackgroundTasks, createBackgroundTasks } from "./tasks/create-tasks.js";
import { translatingLinks } from "./translating-links.js";

export interface ServerEnvironment extends ReplicaEnvironment {
  readonly failure: Failure;
}

/** How users prove who they are. */
export interface Authentication {
  /** The kind of tokens that users get for their passwords. */
  readonly tokens: TokenProvider;
  readonly passwords: PasswordHasher;
}

export class Server {
  readonly state: State;
  readonly replica: Replica;
  readonly tasks: BackgroundTasks;
  readonly services: Services;
  /** Answers other members. */
  readonly peerHost: PeerHost;
  /** Sends what was answered in a turn. */
  private output = { flush(): void {} };
  private announcedTerm = 0;
  private isAbandoned = false;

  /** @param keptIndex of the database as it is. Not to be kept: the index changes and grows */
  constructor(
    readonly booted: Booted,
    others: OtherMembers,
    { tokens, passwords }: Authentication,
    private readonly environment: ServerEnvironment,
    keptIndex: readonly ArrayBuffer[] | undefined,
  ) {
    const { failure } = environment;
    const guarded = { ...environment, clock: guardedClock(environment) };
    this.state = new State(booted.origin.backend, tokens, guarded, keptIndex);
    const remedying = { ...guarded, failure: withRemedies(guarded, this.state.members, booted.localId) };
    const links = translatingLinks(others.links, this.state.members);
    this.replica = new Replica(booted.origin, this.state, links, remedying);
    this.tasks = createBackgroundTasks(booted, this.state, this.replica, others, guarded);
    this.services = new Services(this.state, this.replica, this.tasks, passwords, guarded);
    this.peerHost = createPeerHost(this.state, this.replica, this.tasks, this.services, guarded);
    failure.listen(() => this.abandon());
  }

  /** Begins to take part in the cluster. @param output sends what was answered in a turn of the event loop */
  start(output: { flush(): void }): void {
    this.output = output;
    this.replica.start(this);
    this.tasks.all.start();
  }

  /** Resolves once the server can serve clients; rejects when it is stopped before. To be called once. */
  ready(): Promise<void> {
    return this.tasks.readiness.wait();
  }

  /** Before a stop: lets another member lead, so that the cluster need not wait for an election. */
  handOver(): Promise<void> {
    return this.tasks.transferLeadership.handOver();
  }

  /** Takes no more requests, commits everything that is applied, and closes the files. */
  async stop(): Promise<void> {
    this.replica.stop();
    this.halt();
    await inTurn([() => this.settle(), () => closeAll(this.booted.files)]);
  }

  private async settle(): Promise<void> {
    const isCommitted = await this.replica.settle();
    if (this.isAbandoned) return;
    const { auth, store } = this.state;
    await this.booted.keptTokens.save(auth);
    // An index that is ahead of the database would get the same writes twice.
    if (!isCommitted) return;
    const keysMin = this.environment.bounds?.keptIndexKeys ?? KEPT_INDEX_KEYS_MIN;
    if (store.keyCount < keysMin || store.isIndexSparse) return;
    await this.booted.keptIndex.save(store.saveIndex());
  }

  /** Stops the server because it cannot trust its state any more. */
  fail(error: unknown): void {
    this.environment.failure.report(error);
  }

  // What the replica calls.

  onApplied(): void {
    this.tasks.all.onApplied();
  }

  onLeadership(): void {
    this.tasks.all.onLeadership();
  }

  onTick(nowMs: number): void {
    this.state.watch.tick(nowMs);
    this.services.health.setOverrun(this.replica.isOverrun);
    this.tasks.all.onTick(nowMs);
    this.services.onTick(nowMs);
    this.onTurnEnd();
  }

  onTurnEnd(): void {
    const { term } = this.replica.node;
    if (term !== this.announcedTerm) {
      this.announcedTerm = term;
      this.state.watch.header.set(this.booted.clusterId, this.booted.localId, term);
    }
    this.services.watch.pump();
    this.output.flush();
  }

  /** The state can no longer be trusted: nothing of it may reach the files any more. */
  private abandon(): void {
    this.isAbandoned = true;
    this.replica.abandon();
    // The process may go on. Clients would wait for events that never come, and not look for another member.
    this.services.health.setServing(false);
    this.services.endStreams();
    this.halt();
  }

  private halt(): void {
    this.tasks.all.stop();
    this.onTurnEnd();
  }
}

/** Makes a server of the files that `boot` has opened. When that fails, the files are closed again. */
export async function openServer(
  booted: Booted,
  others: OtherMembers,
  authentication: Authentication,
  environment: ServerEnvironment,
): Promise<Server> {
  try {
    const keptIndex = await booted.keptIndex.consume();
    const make = () => new Server(booted, others, authentication, environment, keptIndex);
    const server = await booted.origin.keptHeads.use(booted.origin.backend, make);
    await booted.keptTokens.consume(server.state.auth);
    return server;
  } catch (error) {
    await closeAll(booted.files);
    throw error;
  }
}

/**
 * The clock that everything in a member uses. What a timer or a later turn of the event loop runs is outside the driver's
 * turn, so no other code would catch what it throws; and a damaged record, met by a compaction or a lagging watcher, must stop
 * the member, not the program that it is embedded in.
 */
export function guardedClock({ clock, failure }: Pick<Environment, "clock" | "failure">): Clock {
  const guarded = (callback: () => void) => (): void => {
    try {
      callback();
    } catch (error) {
      failure.report(error);
    }
  };
  return Object.assign(Object.create(clock) as Clock, {
    setTimer: (delayMs: number, callback: () => void) => clock.setTimer(delayMs, guarded(callback)),
    setNext: (callback: () => void) => clock.setNext(guarded(callback)),
  });
}
