// Test helpers that run one Raft node. The test plays the other members, and reads the node's output in the
// notation of the scenario files.

import { type Logger, Panic, SILENT, utf8, utf8Text } from "#base";
import { ConfState, Entry, EntryType, HardState, type MemberId, MessageType, RaftMessage } from "#proto";
import { confChangeOf, describeMessage, MemoryLogStorage, type RaftConfig, RawNode } from "./index.js";

/** The settings of a node, and what it finds on its disk. */
export interface Start extends Partial<Omit<RaftConfig, "storage">> {
  /** By default, members 1 to 3 are the voters. */
  readonly confState?: ConfState;
  /** The terms of the entries in its log. */
  readonly terms?: readonly number[];
  readonly commit?: number;
}

/** The settings with which a node keeps up although its disk hangs. */
export const AHEAD = { asyncStorageWrites: true, runAheadOfStorage: true } as const;

/** Member 1 of a cluster. Unless configured otherwise, it skips the pre-vote and times out after 10 ticks. */
export class PlayedNode {
  readonly storage = new MemoryLogStorage();
  readonly node: RawNode;
  readonly sent: RaftMessage[] = [];
  /** The arguments of each call of the logger. */
  readonly logged: unknown[][] = [];
  /** With `asyncStorageWrites`: while true, no write finishes. */
  isHung = false;
  private readonly writes: RaftMessage[] = [];
  private readonly isAsync: boolean;
  private readonly output: string[] = [];

  constructor({ confState = new ConfState([1n, 2n, 3n]), terms = [], commit = 0, ...config }: Start = {}) {
    const { storage } = this;
    storage.setConfState(confState);
    storage.append(entriesOf(1, terms));
    storage.setHardState(new HardState(terms.at(-1), 0n, commit));
    const log: Logger["info"] = (...line) => void this.logged.push(line);
    const logger: Logger = { ...SILENT, isEnabled: (level) => level === "info", info: log, warn: log };
    const random = { uint32: () => 0, float: () => 0, below: () => 0 };
    this.node = new RawNode({ id: 1n, storage, random, logger, preVote: false, applied: commit, ...config });
    this.isAsync = config.asyncStorageWrites === true;
  }

  /** Handles a message, by default of the node's own term. Returns what `work` does. */
  receive(from: MemberId, type: MessageType, fields: Partial<RaftMessage> = {}): string[] {
    this.node.step(messageOf(from, type, { term: this.node.term, ...fields }));
    return this.work();
  }

  propose(...texts: readonly string[]): string[] {
    this.node.propose(texts.map((text) => utf8(text)));
    return this.work();
  }

  read(context: string): string[] {
    this.node.readIndex(utf8(context));
    return this.work();
  }

  tick(count = 1): string[] {
    for (let i = 0; i < count; i++) this.node.tick();
    return this.work();
  }

  campaign(): string[] {
    this.node.campaign();
    return this.work();
  }

  /** Carries out every Ready. Returns the messages to other members and the confirmed reads. */
  work(): string[] {
    for (;;) {
      if (this.node.hasReady()) this.takeReady();
      else if (!this.isHung && this.writes.length > 0) this.finishWrite();
      else return this.output.splice(0);
    }
  }

  /** The leader's replication state for a member. */
  progressOf(id: MemberId): string | undefined {
    const lines = this.node.describe().split("\n");
    return lines.find((line) => line.startsWith(`${id}: `))?.slice(`${id}: `.length);
  }

  private takeReady(): void {
    const ready = this.node.ready();
    if (!this.isAsync) this.persist(ready);
    this.apply(ready.committedEntries);
    for (const m of [...ready.messages, ...ready.messagesAfterPersist]) {
      if (m.type === MessageType.StorageAppend) this.writes.push(m);
      else this.deliver(m.type === MessageType.StorageApply ? m.responses : [m]);
    }
    for (const { context, index } of ready.readStates)
      this.output.push(`read ${utf8Text(context)} at ${index}`);
    if (!this.isAsync) this.node.advance();
  }

  private finishWrite(): void {
    const write = this.writes.shift()!;
    this.persist(write);
    this.deliver(write.responses);
  }

  private persist({ snapshot, entries }: Pick<RaftMessage, "snapshot" | "entries">): void {
    if (snapshot !== undefined) this.storage.applySnapshot(snapshot);
    this.storage.append(entries);
  }

  private apply(entries: readonly Entry[]): void {
    for (const entry of entries)
      if (entry.type !== EntryType.Normal) this.node.applyConfChange(confChangeOf(entry)!);
  }

  private deliver(messages: readonly RaftMessage[]): void {
    for (const m of messages) {
      if (m.to === this.node.basicStatus().id) {
        this.node.stepOwn(m);
        continue;
      }
      this.sent.push(m);
      this.output.push(describeMessage(m));
    }
  }
}

/** Returns a node that has just been elected. No other member has acknowledged an entry yet. */
export function newLeader(start: Start = {}): PlayedNode {
  const member = new PlayedNode(start);
  member.campaign();
  for (const id of othersOf(member)) member.receive(id, MessageType.VoteResp);
  return member;
}

/** Returns a leader whose first entry all members have acknowledged, with this context. */
export function settledLeader(start: Start = {}, context = ""): PlayedNode {
  const member = newLeader(start);
  for (const id of othersOf(member))
    member.receive(id, MessageType.AppResp, { index: member.node.last.index, context: utf8(context) });
  return member;
}

/** Returns a node that follows member 2, in the term of its last entry or else in term 1. */
export function follower(start: Start = {}): PlayedNode {
  const member = new PlayedNode(start);
  member.receive(2n, MessageType.Heartbeat, { term: Math.max(1, member.node.term) });
  return member;
}

function othersOf({ node }: PlayedNode): MemberId[] {
  return node.configuration.memberIds().filter((id) => id !== 1n);
}

/** Returns a message to member 1. */
export function messageOf(from: MemberId, type: MessageType, fields: Partial<RaftMessage> = {}): RaftMessage {
  return Object.assign(new RaftMessage(type, 1n, from), fields);
}

/** Returns empty entries with these terms, from index `first` on. */
export function entriesOf(first: number, terms: readonly number[]): Entry[] {
  return terms.map((term, i) => new Entry(term, first + i));
}

/** Returns the fields of a proposal or a read request as another member forwards it. */
export function forwarded(text: string): Partial<RaftMessage> {
  return { term: 0, entries: [new Entry(0, 0, EntryType.Normal, utf8(text))] };
}

/** Returns the message and the fields of the panic that `action` causes, or undefined if there is none. */
export function panicOf(action: () => unknown): [string, unknown] | undefined {
  try {
    action();
    return undefined;
  } catch (error) {
    if (!(error instanceof Panic)) throw error;
    return [error.message, error.fields];
  }
}
