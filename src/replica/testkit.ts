// Test helpers that run one member's real Raft loop and proposal queue without files or other members. The
// test controls the clock, and when WAL writes become durable.

import { type Clock, EMPTY_BYTES, Failure, SeededRandom, SILENT, utf8, utf8Text } from "#base";
import { defaultConfig, type Environment, type EtcdConfig } from "#config";
import {
  ConfState,
  type Entry,
  type MemberId,
  Operation,
  ParsedRequest,
  parseRequest,
  type RaftMessage,
  wrapRequest,
} from "#proto";
import { MemoryLogStorage, RawNode } from "#raft";
import { ManualClock } from "#testing";
import type { LogWriter } from "./append-queue.js";
import { type DriverHost, RaftDriver } from "./driver.js";
import { Proposals } from "./proposals.js";
import { LinearizableReads } from "./reads.js";
import { ReplicaStatistics } from "./statistics.js";
import { OutcomeCallbacks } from "./waiters.js";

/** Creates an environment with default settings. */
export function environmentOf(
  clock: Clock,
  config: Partial<EtcdConfig> = {},
  more: Partial<Environment> = {},
): Environment {
  return {
    config: { ...defaultConfig(), ...config },
    clock,
    random: new SeededRandom(1),
    logger: SILENT,
    failure: new Failure(),
    ...more,
  };
}

/** A WAL whose writes are durable at once, unless it is hung. */
export class HeldLog implements LogWriter {
  /** While true, writes stay pending until `endSave`. */
  isHung = false;
  /** The number of entries of each write that had any. */
  readonly saved: number[] = [];
  private readonly pending: (() => void)[] = [];

  save(_state: unknown, entries: readonly Entry[]): Promise<void> {
    if (entries.length > 0) this.saved.push(entries.length);
    return this.isHung ? new Promise((resolve) => this.pending.push(resolve)) : Promise.resolve();
  }

  probe(): Promise<void> {
    return this.save(undefined, []);
  }

  /** Makes the oldest `count` pending writes durable, and lets the driver react. */
  endSave(count = Number.POSITIVE_INFINITY): Promise<void> {
    for (const resolve of this.pending.splice(0, count)) resolve();
    return turn();
  }
}

/** Member 1 of a cluster, whose requests are plain strings. */
export class PlayedReplica implements DriverHost {
  readonly clock = new ManualClock();
  readonly storage = new MemoryLogStorage();
  readonly node: RawNode;
  readonly proposals: Proposals;
  readonly driver: RaftDriver;
  readonly errors: unknown[] = [];
  /** The requests that were applied. */
  readonly applied: string[] = [];
  /** How many requests had been applied at each flush of responses. */
  readonly responded: number[] = [];
  /** What became of this member's own requests. */
  readonly outcomes: string[] = [];
  readonly sent: RaftMessage[] = [];
  /** The log fields of the messages that Raft rejected. */
  readonly rejections: unknown[] = [];

  readonly committer = { appliedIndex: 0, keepsUp: true, isOverfull: false, bytes: 0, pendingMs: 0 };
  readonly reads = new LinearizableReads(this.clock, 7000, new SeededRandom(1));
  readonly links = {
    send: (messages: readonly RaftMessage[]): void => void this.sent.push(...messages),
    reaches: () => true,
  };
  readonly installer: DriverHost["installer"] = {
    installSnapshot: () => Promise.reject(new Error("no snapshots here")),
    recordSnapshot: () => Promise.reject(new Error("no snapshots here")),
  };
  readonly statistics = new ReplicaStatistics(this.clock);

  constructor(voters: MemberId[], log: LogWriter = new HeldLog(), bounds?: Environment["bounds"]) {
    const failure = new Failure();
    failure.listen((error) => this.errors.push(error));
    const environment = environmentOf(
      this.clock,
      {},
      { bounds, failure, logger: { ...SILENT, warn: (_, fields) => this.rejections.push(fields) } },
    );
    this.storage.setConfState(new ConfState(voters));
    this.node = new RawNode({
      id: 1n,
      storage: this.storage,
      random: new SeededRandom(1),
      asyncStorageWrites: true,
      runAheadOfStorage: true,
    });
    this.proposals = new Proposals(this.node, this.statistics, environment);
    this.driver = new RaftDriver(this.node, this.storage, log, this, environment);
  }

  /** Proposes requests, and lets a turn pass. */
  propose(...texts: readonly string[]): Promise<void> {
    for (const text of texts) {
      const waiter = this.waiter(text);
      const rejection = this.proposals.propose(Operation.Put, utf8(text), waiter, EMPTY_BYTES, false);
      if (rejection !== undefined) waiter.onFailed(rejection);
    }
    this.driver.schedule();
    return turn();
  }

  waiter(name: string): OutcomeCallbacks {
    return new OutcomeCallbacks(
      () => this.outcomes.push(`${name}: written`),
      (error) => this.outcomes.push(`${name}: ${error.name}`),
    );
  }

  applyCommitted(entries: readonly Entry[]): void {
    const request = new ParsedRequest();
    this.committer.appliedIndex = entries[entries.length - 1].index;
    this.driver.backlog.onApplied(this.committer.appliedIndex);
    for (const { data, term } of entries) {
      if (data.length === 0) {
        this.proposals.onTermBegun(term);
        continue;
      }
      parseRequest(data, request);
      this.applied.push(utf8Text(data.subarray(request.start, request.end)));
      this.proposals.removeWaiter(request)?.onApplied({ error: undefined } as never);
    }
  }

  sendSnapshot(): void {}
  onLeadership(): void {}
  onFirstTurn(): void {}
  readonly observer = { onTurnEnd: (): void => void this.responded.push(this.applied.length) };
}

/** The payload of an entry that another member proposed. */
export function requestOf(text: string): Uint8Array {
  const body = utf8(text);
  return wrapRequest(0x4002, 1, EMPTY_BYTES, Operation.Put.field, body, 0, body.length);
}

/** Lets the scheduled turn run, and those that follow from writes that are durable at once. */
export async function turn(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
}
