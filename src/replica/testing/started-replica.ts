// Runs one whole `Replica` with a manual clock, a fake database and a WAL that can hang. The test plays the other
// members and the clients. The replica is stopped when the test ends.

import { onTestFinished } from "vitest";
import { EMPTY_BYTES, type Steps, utf8 } from "#base";
import type { Bounds, EtcdConfig } from "#config";
import {
  ConfState,
  Entry,
  EntryType,
  HardState,
  type MemberId,
  MessageType,
  Operation,
  RaftMessage,
  Snapshot,
  type WriteResult,
} from "#proto";
import { LeafCache, MemoryDisk, Snapshotter } from "#storage";
import { ManualClock, recordingLogger } from "#testing";
import { writeAppliedIndex, writeAppliedTerm, writeConfState } from "../applied.js";
import type { Origin } from "../origin.js";
import type { Links, StateMachine } from "../ports.js";
import { ReadCallbacks } from "../reads.js";
import { Replica } from "../replica.js";
import { ReplicaStatistics } from "../statistics.js";
import { environmentOf, HeldLog, requestOf, turn } from "../testkit.js";
import { OutcomeCallbacks } from "../waiters.js";
import { FakeBackend } from "./fakes.js";

export interface Start {
  readonly localId?: MemberId;
  /** By default, members 1 to 3 are the voters. */
  readonly confState?: ConfState;
  readonly config?: Partial<EtcdConfig>;
  readonly bounds?: Bounds;
}

/** Member 1, which has applied entry 1 of term 1. Its first leader is that of term 2. */
export class StartedReplica {
  readonly clock = new ManualClock();
  readonly disk = new MemoryDisk();
  readonly backend = new FakeBackend();
  readonly wal = Object.assign(new HeldLog(), { saveSnapshot: async () => {}, releaseTo: () => {} });
  readonly replica: Replica;
  readonly logged: unknown[][];
  readonly errors: unknown[] = [];
  readonly sent: RaftMessage[] = [];
  /** What became of the requests of this member's clients. */
  readonly outcomes: string[] = [];
  /** The calls of the observer and of the state machine, other than those for each turn and request. */
  readonly events: string[] = [];
  turns = 0;
  /** While true, the request that is being applied needs one more slice. */
  isSlow = false;

  constructor({ localId = 1n, confState = new ConfState([1n, 2n, 3n]), config, bounds }: Start = {}) {
    const { backend, clock, disk, events } = this;
    const { logger, lines } = recordingLogger();
    this.logged = lines;
    writeAppliedIndex(backend, 1);
    writeAppliedTerm(backend.asBackend, 1);
    writeConfState(backend, confState);
    const origin: Origin = {
      clusterId: 1n,
      localId,
      disk,
      backend: backend.asBackend,
      leafCache: new LeafCache(disk, "/snap/keys.heads", logger),
      snapshotter: new Snapshotter(disk, "/snap"),
      wal: this.wal as unknown as Origin["wal"],
      contents: { metadata: EMPTY_BYTES, hardState: new HardState(1, 0n, 1), entries: [] },
      snapshot: new Snapshot(1, 1, confState),
      peers: [],
      statistics: new ReplicaStatistics(clock),
    };
    const links: Links = {
      send: (messages) => void this.sent.push(...messages),
      sendSnapshot: ({ message }) => void this.sent.push(message),
      reaches: () => true,
      activeSince: () => 0,
    };
    const failure = { report: (error: unknown) => void this.errors.push(error) };
    const environment = environmentOf(clock, config, { bounds: { sliceMs: 0, ...bounds }, failure, logger });
    this.replica = new Replica(origin, this.stateMachine(), links, environment);
    this.replica.start({
      onApplied: () => events.push("applied"),
      onLeadership: () => events.push("leadership"),
      onTick: (nowMs) => events.push(`tick at ${nowMs}`),
      onTurnEnd: () => this.turns++,
    });
    onTestFinished(() => this.replica.stop());
  }

  /** Handles a message from another member, by default of term 2. */
  receive(from: MemberId, type: MessageType, fields: Partial<RaftMessage> = {}): Promise<void> {
    this.replica.writeGate.receive(Object.assign(new RaftMessage(type, 1n, from), { term: 2 }, fields));
    return turn();
  }

  /** Member 2 sends the entry at `index`, which is a request unless another one is given. */
  append(
    index: number,
    commit: number,
    entry = new Entry(0, 0, EntryType.Normal, requestOf("e")),
  ): Promise<void> {
    const entries = [Object.assign(entry, { term: 2, index })];
    return this.receive(2n, MessageType.App, {
      index: index - 1,
      logTerm: index > 2 ? 2 : 1,
      entries,
      commit,
    });
  }

  propose(text: string, requiresLeader = false): Promise<void> {
    this.replica.propose(Operation.Put, utf8(text), Object.assign(this.waiter(text), { requiresLeader }));
    return turn();
  }

  waiter(name: string): OutcomeCallbacks {
    return new OutcomeCallbacks(
      () => this.outcomes.push(`${name}: written`),
      (error) => this.outcomes.push(`${name}: ${error.name}`),
    );
  }

  read(name: string, requiresLeader = false): Promise<void> {
    const waiter = new ReadCallbacks(
      () => this.outcomes.push(`${name}: ready`),
      (error) => this.outcomes.push(`${name}: ${error.name}`),
    );
    if (requiresLeader) waiter.requiresLeader = true;
    this.replica.read(waiter);
    return turn();
  }

  /** Lets time pass, and then the turns that its timers have scheduled. */
  pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    return turn();
  }

  sentOf(type: MessageType): RaftMessage[] {
    return this.sent.filter((message) => message.type === type);
  }

  private stateMachine(): StateMachine {
    const { events } = this;
    return {
      revision: 1,
      begin: () => this.steps(),
      applyChange: (effective) => ({ effective, error: undefined }),
      *prepareRestore() {
        yield;
        return () => void events.push("state restored");
      },
      completeMembers: ({ index }) => void events.push(`members of snapshot ${index}`),
      snapshotData: () => EMPTY_BYTES,
    };
  }

  private *steps(): Steps<WriteResult> {
    while (this.isSlow) yield;
    return { error: undefined, revision: 1 };
  }
}

/** Returns a replica after its first turns. If it is the only voter, it leads by then. */
export async function started(start?: Start): Promise<StartedReplica> {
  const member = new StartedReplica(start);
  await member.disk.makeDirectory("/snap");
  await turn();
  return member;
}

/** Returns a replica that follows member 2. */
export async function following(start?: Start): Promise<StartedReplica> {
  const member = await started(start);
  await member.receive(2n, MessageType.Heartbeat);
  return member;
}

/** Returns a replica that leads, and whose first entry, at index 2, member 2 has acknowledged. */
export async function leading(start?: Start): Promise<StartedReplica> {
  const member = await started(start);
  member.replica.driver.report((node) => node.campaign());
  await member.receive(2n, MessageType.PreVoteResp);
  await member.receive(2n, MessageType.VoteResp);
  await member.receive(2n, MessageType.AppResp, { index: 2 });
  return member;
}
