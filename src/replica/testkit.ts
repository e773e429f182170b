// A driver and its proposals in tests, without files and without other members.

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
  type Snapshot,
  wrapRequest,
} from "#proto";
import { MemoryLogStorage, RawNode } from "#raft";
import { ManualClock } from "#testing";
import { type DriverHost, type LogWriter, RaftDriver } from "./driver.js";
import { Proposals } from "./proposals.js";
import { LinearizableReads } from "./reads.js";
import { ReplicaStatistics } from "./statistics.js";
import { OutcomeCallbacks } from "./waiters.js";

/** What a part of a member works in. */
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

/** A log whose saves end when the test says so. */
export class HeldLog implements LogWriter {
  readonly canSaveSync = true;
  readonly hasRoomFor = (): boolean => true;
  /** Entries of each save on the calling thread. */
  readonly savedHere: number[] = [];
  /** Entries of each save on a thread. */
  readonly savedBeside: number[] = [];
  private end: (() => void) | undefined;

  saveSync(_state: unknown, entries: readonly Entry[]): void {
    this.savedHere.push(entries.length);
  }

  save(_state: unknown, entries: readonly Entry[]): Promise<void> {
    this.savedBeside.push(entries.length);
    return new Promise((resolve) => {
      this.end = resolve;
    });
  }

  /** The save under way is durable, and the driver has been told. */
  async endSave(): Promise<void> {
    this.end?.();
    await Promise.resolve();
  }
}

/** Member 1. Its requests are texts. */
export class PlayedReplica implements DriverHost {
  readonly clock = new ManualClock();
  readonly storage = new MemoryLogStorage();
  readonly node: RawNode;
  readonly proposals: Proposals;
  readonly driver: RaftDriver;
  readonly errors: unknown[] = [];
  /** The requests that were applied. */
  readonly applied: string[] = [];
  /** How many were applied each time that answers could leave. */
  readonly answered: number[] = [];
  /** What became of this member's own requests. */
  readonly outcomes: string[] = [];
  readonly sent: RaftMessage[] = [];
  /** What the log says of messages that raft did not take. */
  readonly refusals: unknown[] = [];

  readonly committer = { appliedIndex: 0, keepsUp: true };
  readonly reads = new LinearizableReads(this.clock, 7000, new SeededRandom(1));
  readonly links = {
    send: (messages: readonly RaftMessage[]): void => void this.sent.push(...messages),
    reaches: () => true,
  };
  readonly snapshots: DriverHost["snapshots"] = {
    announce: () => Promise.reject(new Error("no snapshots here")),
  };
  readonly statistics = new ReplicaStatistics(this.clock);

  constructor(voters: MemberId[], log: LogWriter = new HeldLog()) {
    const failure = new Failure();
    failure.listen((error) => this.errors.push(error));
    const environment = environmentOf(
      this.clock,
      {},
      { failure, logger: { ...SILENT, warn: (_, fields) => this.refusals.push(fields) } },
    );
    this.storage.setConfState(new ConfState(voters));
    this.node = new RawNode({ id: 1n, storage: this.storage, random: new SeededRandom(1) });
    this.proposals = new Proposals(this.node, this.statistics, environment);
    this.driver = new RaftDriver(this.node, this.storage, log, this, environment);
  }

  /** Proposes requests, and lets a turn pass. */
  propose(...texts: readonly string[]): Promise<void> {
    for (const text of texts) {
      const waiter = this.waiter(text);
      const refusal = this.proposals.propose(Operation.Put, utf8(text), waiter, EMPTY_BYTES, false);
      if (refusal !== undefined) waiter.onFailed(refusal);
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
    for (const { data, term } of entries) {
      if (data.length === 0) {
        this.proposals.onTermBegun(term);
        continue;
      }
      parseRequest(data, request);
      this.applied.push(utf8Text(data.subarray(request.start, request.end)));
      this.proposals.take(request)?.onApplied({ error: undefined } as never);
    }
  }

  installSnapshot(_snapshot: Snapshot): Promise<void> {
    return Promise.reject(new Error("no snapshots here"));
  }

  sendSnapshot(): void {}
  onLeadership(): void {}
  onFirstTurn(): void {}
  readonly observer = { onTurnEnd: (): void => void this.answered.push(this.applied.length) };
}

/** The payload of an entry that another member proposed. */
export function requestOf(text: string): Uint8Array {
  const body = utf8(text);
  return wrapRequest(0x4002, 1, EMPTY_BYTES, Operation.Put.field, body, 0, body.length);
}

/** The turn that was asked for has run. */
export const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
