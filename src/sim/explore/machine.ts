// One member in the Raft model checker: a machine with a disk, and the process that runs on it. The process
// uses the real Raft implementation and the real voting decision (server/voting). This file replaces the I/O
// loop and the background tasks around them, and runs them one step at a time.

import { Panic, utf8, utf8Text } from "#base";
import type { PeerStatus } from "#peer";
import {
  ConfChange,
  ConfChangeType,
  ConfState,
  type Entry,
  EntryType,
  HardState,
  type MemberId,
  MessageType,
  type RaftMessage,
} from "#proto";
import { confChangeOf, isUpToDate, type LogPosition, RawNode } from "#raft";
import { type AtStart, judge, peerStatusOf } from "#server";
import { appended, type Content, DiskLog } from "./disk-log.js";
import { NO_CHANCE } from "./portrait.js";

export interface Rules {
  readonly voters: readonly MemberId[];
  readonly learners: readonly MemberId[];
  /** All members, those that may be added later too. */
  readonly members: readonly MemberId[];
  /** A member that starts asks the others before it votes. Otherwise the search is about raft alone. */
  readonly asks: boolean;
  /** A member that has started again can become ready. */
  readonly publishes: boolean;
  readonly preVote: boolean;
  readonly shortcuts: boolean;
  /** As in `Bounds`; 0 if each step waits for its writes. */
  readonly pendingWrites: number;
}

export type Input =
  | { readonly do: "receive"; readonly message: RaftMessage }
  | { readonly do: "time out" | "beat" | "read" | "start" | "stop" | "stop for good" }
  /** The oldest pending write becomes durable. */
  | { readonly do: "persist" }
  /** While the machine is off its disk is replaced, by an empty one or by one with an old copy. */
  | { readonly do: "forget"; readonly content: Content }
  | { readonly do: "write"; readonly write: number }
  | { readonly do: "change"; readonly kind: "add" | "promote" | "remove"; readonly id: MemberId }
  | { readonly do: "transfer"; readonly to: MemberId }
  /** Another member responds to this one's poll. */
  | { readonly do: "hear"; readonly from: MemberId; readonly peerStatus: PeerStatus }
  /** This many election timeouts have passed since the start. */
  | { readonly do: "wait"; readonly timeouts: number }
  /** There was no leader for a long time. */
  | { readonly do: "relax" }
  /** @param run the start of the process */
  | { readonly do: "publish"; readonly run: number };

/** What the rest of the world sees of a step. */
export interface Effects {
  readonly messages: RaftMessage[];
  /** The writes that were acknowledged to a client, with the index of their entry. */
  readonly acknowledged: { readonly write: number; readonly index: number }[];
  /** Indexes up to which a read shows all writes. */
  readonly reads: number[];
  /** Writes to the disk that need an fsync. */
  syncs: number;
  /** Set if the member begins to vote in this step, with the conditions of its vote. */
  part: { readonly term: number; readonly required: LogPosition } | undefined;
}

export const NEVER = Number.POSITIVE_INFINITY;

const NOTHING: LogPosition = { index: 0, term: 0 };

/** No entry has this number of a start. */
export const NO_START = 99;

/** The power fails before a write is fsynced. */
class PowerFailure extends Error {}

/** The state of a process's poll of the others, until it may vote. */
interface Question {
  readonly atStart: AtStart;
  readonly responses: Map<MemberId, PeerStatus>;
  timeouts: number;
}

interface Process {
  readonly node: RawNode;
  /** The newest one. A commit index alone is written only with the next entry, vote or term. */
  hardState: HardState;
  /** StorageAppend messages whose writes are not durable yet, oldest first. */
  readonly pending: RaftMessage[];
  /** Writes of clients that wait for a response. */
  readonly waiting: Set<number>;
  /** Undefined once it is decided. */
  question: Question | undefined;
  /**
   * The entry that a log must contain to get this member's vote, until a long time without a leader relaxes
   * that.
   */
  required: LogPosition | undefined;
  requiredWithoutLeader: LogPosition;
  /**
   * The number of this start, which identifies the entry that publishes the member. It is 0 once that entry
   * is applied, and clients are served from then on.
   */
  unready: number;
  /** The term in which this process last published its URLs. */
  publishedIn: number;
}

export class Machine {
  readonly log: DiskLog;
  process: Process | undefined = undefined;
  starts = 0;
  /** Why the member has stopped for good. */
  rejection = "";
  private effects: Effects | undefined = undefined;
  /** It has lost its disk, or has an old copy of it. */
  hasForgotten = false;

  constructor(
    readonly id: MemberId,
    readonly rules: Rules,
  ) {
    this.log = new DiskLog(new ConfState(rules.voters, rules.learners));
  }

  /** @param failsAt the power fails before this fsync, counted from 0 */
  step(input: Input, failsAt = NEVER): Effects {
    const effects: Effects = { messages: [], acknowledged: [], reads: [], syncs: 0, part: undefined };
    this.effects = effects;
    try {
      this.handleInput(input);
      this.settle(effects, failsAt);
    } catch (error) {
      if (error instanceof Panic) this.rejection = error.message;
      else if (!(error instanceof PowerFailure)) throw error;
      this.process = undefined;
    }
    this.effects = undefined;
    return effects;
  }

  private takePart(node: RawNode, term: number, required: LogPosition): void {
    node.takePart(term, required);
    this.effects!.part = { term, required };
  }

  private handleInput(input: Input): void {
    switch (input.do) {
      case "start":
        return this.start();
      case "stop for good":
        this.rejection = "the machine is lost";
        this.process = undefined;
        return;
      case "stop":
        this.process = undefined;
        return;
      case "forget":
        this.log.content = input.content;
        this.hasForgotten = true;
        return;
      default:
        if (this.process !== undefined) this.run(input, this.process);
    }
  }

  private run(input: Input, process: Process): void {
    const { node } = process;
    switch (input.do) {
      case "receive":
        node.step(input.message);
        return;
      case "time out":
      case "beat":
        node.tick();
        node.tick();
        return;
      case "write":
        process.waiting.add(input.write);
        node.propose([utf8(`w${input.write}`)]);
        return;
      case "change": {
        const { kind, id } = input;
        const types = {
          add: ConfChangeType.AddLearnerNode,
          promote: ConfChangeType.AddNode,
          remove: ConfChangeType.RemoveNode,
        };
        node.proposeConfChange(new ConfChange(0n, types[kind], id));
        return;
      }
      case "persist":
        return this.persist(process, this.effects!);
      case "transfer":
        return node.transferLeader(input.to);
      case "read":
        node.readIndex(utf8("read"));
        return;
      case "publish":
        process.publishedIn = node.term;
        node.propose([utf8(`p${this.id}.${input.run}`)]);
        return;
      case "hear":
      case "wait": {
        const { question } = process;
        if (question === undefined) return;
        if (input.do === "wait") question.timeouts = input.timeouts;
        else question.responses.set(input.from, input.peerStatus);
        return this.decide(process, question);
      }
      case "relax":
        this.takePart(node, 0, process.requiredWithoutLeader);
        this.forget(process);
        return;
      default:
    }
  }

  private start(): void {
    const { id, log, rules } = this;
    const { commit } = log.content.saved;
    const node = new RawNode({
      id,
      storage: log,
      random: NO_CHANCE,
      applied: commit,
      preVote: rules.preVote,
      followerConfirmsReads: rules.shortcuts,
      earlyCommit: rules.shortcuts,
      electionTicks: 2,
      checkQuorum: false,
      asyncStorageWrites: rules.pendingWrites > 0,
      runAheadOfStorage: rules.pendingWrites > 0,
    });
    this.process = {
      node,
      hardState: log.content.saved,
      waiting: new Set(),
      publishedIn: 0,
      required: undefined,
      requiredWithoutLeader: NOTHING,
      unready: !rules.asks ? 0 : rules.publishes || this.starts === 0 ? ++this.starts : NO_START,
      question: undefined,
      pending: [],
    };
    if (!rules.asks) return;
    const atStart = {
      lastAtStart: node.last,
      committedAtStart: node.committed,
      wasRestored: false,
      hadPublished: this.hasPublished(id, commit),
      isOnlyVoter: isOnlyVoter(node, id),
    };
    this.process.question = { atStart, responses: new Map(), timeouts: 0 };
    node.abstain();
    this.decide(this.process, this.process.question);
  }

  /** As tasks/voting-right.ts does. */
  private decide(process: Process, { atStart, responses, timeouts }: Question): void {
    const { id, rules } = this;
    const { last, configuration } = process.node;
    const { incoming, outgoing } = configuration.voters;
    const voters = [incoming.ids, outgoing.ids].filter((ids) => ids.length > 0);
    const members = rules.members.filter((member) => configuration.has(member));
    const decision = judge({ ...atStart, id, last, voters, members }, responses, timeouts);
    if (decision.do === "refuse") throw new Panic(decision.reason);
    if (decision.do === "wait") return;
    const { term, required, requiredWithoutLeader } = decision;
    process.question = undefined;
    this.takePart(process.node, term, required);
    if (isUpToDate(requiredWithoutLeader, required)) return;
    process.required = required;
    process.requiredWithoutLeader = requiredWithoutLeader;
  }

  /** Processes all of Raft's pending work, in the order that raft/ready.ts requires. */
  private settle(effects: Effects, failsAt: number): void {
    const { process, log } = this;
    if (process === undefined) return;
    if (this.rules.pendingWrites > 0) return this.settleAhead(process, effects);
    const { node } = process;
    while (node.hasReady()) {
      const ready = node.ready();
      effects.messages.push(...ready.messages);
      process.hardState = ready.hardState ?? process.hardState;
      if (ready.mustSync) {
        if (effects.syncs++ === failsAt) throw new PowerFailure();
        log.save(process.hardState, ready.entries);
      }
      effects.messages.push(...ready.messagesAfterPersist);
      this.applyAll(process, ready.committedEntries, effects);
      for (const { index } of ready.readStates) effects.reads.push(index);
      node.advance();
    }
  }

  /**
   * As `settle`, in the order of replica/driver.ts. A power failure between two steps loses the pending
   * writes.
   */
  private settleAhead(process: Process, effects: Effects): void {
    const { node, pending } = process;
    for (;;) {
      while (pending.length > this.rules.pendingWrites || this.needsNoSync(pending[0]))
        this.persist(process, effects);
      if (!node.hasReady()) return;
      const { messages, readStates } = node.ready();
      for (const message of messages) {
        if (message.type === MessageType.StorageAppend) pending.push(message);
        else if (message.type !== MessageType.StorageApply) effects.messages.push(message);
        else {
          this.applyAll(process, message.entries, effects);
          for (const response of message.responses) node.stepOwn(response);
        }
      }
      for (const { index } of readStates) effects.reads.push(index);
    }
  }

  /** Whether a write has only a commit index or responses, so that the WAL completes it without the disk. */
  private needsNoSync(write: RaftMessage | undefined): boolean {
    if (write === undefined || write.entries.length > 0) return false;
    const { term, vote } = this.log.content.saved;
    return write.term === 0 || (write.term === term && write.vote === vote);
  }

  private persist(process: Process, effects: Effects): void {
    const write = process.pending.shift();
    if (write === undefined) return;
    if (write.term > 0) process.hardState = new HardState(write.term, write.vote, write.commit);
    if (!this.needsNoSync(write)) this.log.save(process.hardState, write.entries);
    for (const response of write.responses) {
      if (response.to === this.id) process.node.stepOwn(response);
      else effects.messages.push(response);
    }
  }

  /** The log as Raft sees it: the entries on disk, changed by the pending writes. */
  get entries(): readonly Entry[] {
    const writes = this.process?.pending ?? [];
    return writes.reduce((log, { entries }) => appended(log, entries), this.log.content.entries);
  }

  private applyAll(process: Process, entries: readonly Entry[], effects: Effects): void {
    for (const entry of entries) {
      if (entry.type !== EntryType.Normal) process.node.applyConfChange(confChangeOf(entry)!);
      else this.apply(process, utf8Text(entry.data), entry.index, effects);
    }
  }

  private apply(process: Process, text: string, index: number, { acknowledged }: Effects): void {
    const write = Number(text.slice(1));
    if (text.startsWith("w") && (process.waiting.delete(write) || this.rules.shortcuts))
      acknowledged.push({ write, index });
    if (text !== `p${this.id}.${process.unready}`) return;
    // This corresponds to `VotingRight.onConfirmed`.
    process.unready = 0;
    process.publishedIn = 0;
    process.question = undefined;
    this.forget(process);
    this.takePart(process.node, 0, NOTHING);
  }

  private forget(process: Process): void {
    process.required = undefined;
    process.requiredWithoutLeader = NOTHING;
  }

  /** Whether an entry up to `index` has the URLs of a member. */
  private hasPublished(id: MemberId, index: number): boolean {
    return this.log.content.entries.slice(0, index).some(({ data }) => utf8Text(data).startsWith(`p${id}.`));
  }

  /** This member's response to another one's poll. */
  peerStatusOf(id: MemberId): PeerStatus | undefined {
    const node = this.process?.node;
    if (node === undefined) return undefined;
    return peerStatusOf(id, node, node.configuration.has(id), this.hasPublished(id, NEVER));
  }
}

function isOnlyVoter({ configuration: { voters } }: RawNode, id: MemberId): boolean {
  return voters.ids().length === 1 && voters.has(id) && !voters.isJoint;
}
