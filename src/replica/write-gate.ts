// Admission control in front of the Raft log: a "gate" that limits the writes in flight and queues the rest
// fairly by client. The writes of this member's clients pass it, and on the leader so do the proposals that
// followers forward: each follower competes as one client. An etcd-ts follower limits what it forwards by its
// own gate, but a Go follower forwards everything at once.
//
// What the member proposes itself, such as the revocation of an expired lease, does not pass the gate and so
// goes first.

import { type Clock, Ring } from "#base";
import { type Environment, lowered } from "#config";
import {
  type Account,
  AdaptiveWindow,
  costOf,
  OverloadLog,
  Pacer,
  PipelineGate,
  WINDOW_MAX,
} from "#fairness";
import { EntryType, type MemberId, MessageType, type RaftMessage } from "#proto";
import type { RawNode } from "#raft";
import { CONGESTION_POLL_MS, REQUEST_TIMEOUT_MS } from "./limits.js";

/** A forwarded message that has entered the log, or is about to. */
interface Appended {
  readonly lastIndex: number;
  readonly cost: number;
  readonly enteredMs: number;
}

/** A gate with a window of its own, which opens when its backlog has not moved for an election timeout. */
export function createGate(
  { bounds, clock, config }: Pick<Environment, "bounds" | "clock" | "config">,
  openLimit = WINDOW_MAX,
): PipelineGate {
  const window = new AdaptiveWindow(clock.wallTime() - clock.now(), bounds?.windowMax);
  return new PipelineGate(window, config.electionTimeoutMs, openLimit);
}

export class WriteGate {
  readonly gate: PipelineGate;
  readonly overloadLog: OverloadLog;
  private readonly clock: Clock;
  private readonly followers = new Map<MemberId, Account>();
  private readonly appended = new Ring<Appended>();
  /** Released while entries were being applied, when Raft must not be called. */
  private released: RaftMessage[] = [];
  private isPaused = false;
  private isStopped = false;

  /** @param deliver hands a message to Raft */
  constructor(
    private readonly node: Pick<RawNode, "isLeader" | "last">,
    private readonly database: { readonly isCongested: boolean },
    private readonly isMember: (id: MemberId) => boolean,
    private readonly deliver: (message: RaftMessage) => void,
    environment: Pick<Environment, "bounds" | "clock" | "config" | "logger">,
  ) {
    this.clock = environment.clock;
    // A write that its client has given up no longer counts as request memory, but stays until it times out.
    this.gate = createGate(environment, lowered(WINDOW_MAX, environment.bounds?.memory?.requestBytes));
    this.overloadLog = new OverloadLog(environment.logger, environment.clock);
  }

  /** Takes a message from another member. All but forwarded writes are delivered at once. */
  receive(message: RaftMessage): void {
    const isCall = message.type === MessageType.ReadIndex || message.type === MessageType.Prop;
    if (isCall && this.isMember(message.from))
      Pacer.of(this.clock).onShortCall(this.accountOf(message.from), this.clock.now());
    // The reader has to wait until its member has applied what is committed.
    if (message.type === MessageType.ReadIndex) this.gate.lightClients.noteDependentClient();
    if (!this.isForwardedWrite(message)) return this.deliver(message);
    const account = this.accountOf(message.from);
    const cost = costOfMessage(message);
    if (this.gate.tryEnter(account, cost)) {
      if (this.released.length === 0) this.append(message);
      else this.released.push(message);
      return;
    }
    const { clock } = this;
    const arrivedMs = clock.now();
    // The follower has reported a timeout by then, and the write could overwrite a later one.
    const call = {
      get cancelled() {
        return clock.now() - arrivedMs >= REQUEST_TIMEOUT_MS;
      },
    };
    this.gate.enqueue({
      account,
      cost,
      bytes: cost,
      call,
      // The message is lost, as it may be in the network, and its requests time out.
      drop: () => {
        if (!call.cancelled) this.overloadLog.rejected(account, "log");
      },
      start: () => {
        if (this.released.push(message) === 1) clock.setNext(() => this.appendReleased());
      },
    });
  }

  onApplied(appliedIndex: number): void {
    const { appended } = this;
    if (!this.isPaused && this.isCongested) this.followCongestion();
    if (appended.length === 0) return;
    const nowMs = this.clock.now();
    while (appended.length > 0 && appended.peek()!.lastIndex <= appliedIndex) {
      const { cost, enteredMs } = appended.shift()!;
      this.gate.succeed(cost, enteredMs, nowMs);
    }
  }

  /** Releases the forwarded messages that Raft has dropped, or that were lost with the leadership. */
  tick(nowMs: number): void {
    const { appended } = this;
    const latestMs = this.node.isLeader && !this.isStopped ? nowMs - REQUEST_TIMEOUT_MS : nowMs;
    while (appended.length > 0 && appended.peek()!.enteredMs <= latestMs)
      this.gate.leave(appended.shift()!.cost);
    this.gate.tick(nowMs);
  }

  /** The member stops. What still waits is rejected by the stopped replica. */
  stop(): void {
    this.isStopped = true;
    this.followCongestion();
    this.tick(this.clock.now());
  }

  private get isCongested(): boolean {
    return this.database.isCongested && this.node.isLeader && !this.isStopped;
  }

  /** Pauses the gate until the database has caught up. */
  private followCongestion(): void {
    this.isPaused = this.isCongested;
    this.gate.setPaused(this.isPaused);
    if (this.isPaused) this.clock.setTimer(CONGESTION_POLL_MS, () => this.followCongestion());
  }

  private isForwardedWrite({ type, from, entries }: RaftMessage): boolean {
    if (type !== MessageType.Prop || !this.node.isLeader || !this.isMember(from)) return false;
    return entries.length > 0 && entries[0].type === EntryType.Normal;
  }

  private accountOf(id: MemberId): Account {
    const account = this.followers.get(id) ?? { client: `member=${id.toString(16)}` };
    this.followers.set(id, account);
    return account;
  }

  private appendReleased(): void {
    // Delivering may apply entries, and release further messages behind these.
    for (const message of this.released) this.append(message);
    this.released = [];
  }

  private append(message: RaftMessage): void {
    const lastIndex = this.node.last.index + message.entries.length;
    this.appended.push({ lastIndex, cost: costOfMessage(message), enteredMs: this.clock.now() });
    this.deliver(message);
  }
}

function costOfMessage({ entries }: RaftMessage): number {
  let cost = 0;
  for (const { data } of entries) cost += costOf(data.length);
  return cost;
}
