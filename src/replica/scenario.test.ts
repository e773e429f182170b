// Runs the scenario files in testdata, which follow a request through the replicas of a cluster. They show
// what each member writes, sends, applies and responds, in that order.
//
//   cluster N          members 1 to N, of which the first one leads
//   cluster N without GATE    the same, but member 1 has turned that feature gate off
//   propose 2 red      a client of member 2 asks for this
//   read 2             a client of member 2 wants to read what is there now
//   turn 1             member 1 does all that it can without a message from another one
//   deliver 1          the messages that wait for member 1, and the turns that follow
//   lose 1             those messages are lost
//   unreachable 1 2    member 1 learns that a message to member 2 could not be sent
//   transfer 1 2       member 1 hands leadership to member 2
//   settle             all turns and messages, until nothing is left
//   hang 1             the disk of member 1 finishes no more writes | thaw 1   it finishes them
//   kill 1             the process of member 1 ends, and the others notice

import { expect } from "vitest";
import { EMPTY_BYTES, utf8, utf8Text } from "#base";
import {
  type Entry,
  EntryType,
  type HardState,
  MESSAGE_TYPE_NAMES,
  MessageType,
  Operation,
  ParsedRequest,
  parseRequest,
  type RaftMessage,
} from "#proto";
import { ManualClock, runCommand, testScenarios } from "#testing";
import { TestBackend } from "../mvcc/testing/memory-backend.js";
import { type Origin, OutcomeCallbacks, ReadCallbacks, Replica, ReplicaStatistics } from "./index.js";
import { NOTICE_MS } from "./succession.js";
import { environmentOf } from "./testkit.js";

/** Turns of the event loop come when the scenario says so. */
class SteppedClock extends ManualClock {
  private next: (() => void)[] = [];

  override setNext(callback: () => void): void {
    this.next.push(callback);
  }

  /** @returns whether there was something to do */
  turn(): boolean {
    const callbacks = this.next;
    this.next = [];
    for (const callback of callbacks) callback();
    return callbacks.length > 0;
  }
}

class Member {
  readonly clock = new SteppedClock();
  readonly replica: Replica;
  /** The writes that wait for a hung disk; undefined while the disk works. */
  private hung: (() => void)[] | undefined;

  constructor(
    private readonly id: number,
    private readonly cluster: Cluster,
    size: number,
    disabledGate: string | undefined,
  ) {
    const ids = Array.from({ length: size }, (_, i) => BigInt(i + 1));
    const backend = Object.assign(new TestBackend(), {
      pendingWrites: 0,
      pendingBytes: 0,
      uncommittedBytes: 0,
      beforeCommit: () => {},
    });
    const origin = {
      clusterId: 1n,
      localId: BigInt(id),
      backend,
      wal: {
        save: (_state: HardState | undefined, entries: readonly Entry[]) => this.write(entries),
        probe: () => this.write([]),
      },
      peers: ids.map((one) => ({ id: one, context: EMPTY_BYTES })),
      snapshotter: {},
      statistics: new ReplicaStatistics(this.clock),
    } as unknown as Origin;
    const state = {
      begin: (_request: ParsedRequest, entry: Entry): undefined => void this.say(`applies ${textOf(entry)}`),
      applyChange: (effective: never) => ({ effective, error: undefined }),
      prepareRestore: () => expect.unreachable("the scenarios send no snapshot"),
      revision: 1,
      completeMembers: () => {},
      snapshotData: () => EMPTY_BYTES,
    };
    const links = {
      send: (messages: readonly RaftMessage[]) => {
        for (const message of messages) this.send(message);
      },
      sendSnapshot: () => {},
      reaches: () => true,
      activeSince: () => 0,
    };
    const failure = { report: (error: unknown) => this.say(`fails: ${String(error)}`) };
    const config = disabledGate === undefined ? {} : { featureGates: { [disabledGate]: false } };
    const environment = environmentOf(this.clock, config, { failure });
    this.replica = new Replica(origin, state, links, environment);
    this.replica.driver.schedule();
  }

  propose(text: string): void {
    const waiter = new OutcomeCallbacks(
      () => this.say(`answers "${text}"`),
      (error) => this.say(`refuses "${text}": ${error.message}`),
    );
    this.replica.propose(Operation.Put, utf8(text), waiter);
  }

  read(): void {
    const waiter = new ReadCallbacks(
      () => this.say(`reads, with everything up to entry ${this.replica.appliedIndex}`),
      (error) => this.say(`refuses to read: ${error.message}`),
    );
    this.replica.read(waiter);
  }

  hang(): void {
    this.hung = [];
  }

  thaw(): void {
    for (const finish of this.hung ?? []) finish();
    this.hung = undefined;
  }

  /** Runs turns until nothing is left to do. @returns whether there was anything */
  async run(): Promise<boolean> {
    for (let turns = 0; ; turns++) {
      await new Promise(setImmediate);
      if (!this.clock.turn()) return turns > 0;
    }
  }

  private async write(entries: readonly Entry[]): Promise<void> {
    const text = entries.map(textOf).join(", ");
    if (text !== "") this.say(`starts to write ${text}`);
    await new Promise<void>((finish) => (this.hung === undefined ? finish() : this.hung.push(finish)));
    if (text !== "") this.say(`has fsynced up to entry ${entries.at(-1)?.index}`);
  }

  private send(message: RaftMessage): void {
    const { to, type, entries, commit, index, reject } = message;
    const facts = [
      ...(type === MessageType.App || type === MessageType.Prop ? entries.map(textOf) : []),
      ...(commit > 0 ? [`committed up to ${commit}`] : []),
      ...(type === MessageType.AppResp ? [`${reject ? "not " : ""}written up to ${index}`] : []),
      ...(type === MessageType.Heartbeat && index > 0 ? [`written up to ${index}`] : []),
      ...(type === MessageType.HeartbeatResp ? [`received up to ${index}`] : []),
    ];
    this.say(`sends ${MESSAGE_TYPE_NAMES[type]} to ${to}${facts.length > 0 ? `: ${facts.join(", ")}` : ""}`);
    this.cluster.messages.push(message);
  }

  private say(text: string): void {
    this.cluster.lines.push(`${this.id} ${text}`);
  }
}

function textOf({ data, type, index }: Entry): string {
  if (type !== EntryType.Normal) return `entry ${index} (a member)`;
  if (data.length === 0) return `entry ${index} (a new leader's first)`;
  const request = new ParsedRequest();
  parseRequest(data, request);
  return `${index === 0 ? "" : `entry ${index} `}"${utf8Text(data.subarray(request.start, request.end))}"`;
}

class Cluster {
  members: Member[] = [];
  messages: RaftMessage[] = [];
  lines: string[] = [];
  private killed: Member | undefined;

  private readonly commands = {
    cluster: async ([size, _without, gate]: string[]) => {
      this.members = Array.from(
        { length: Number(size) },
        (_, i) => new Member(i + 1, this, Number(size), i === 0 ? gate : undefined),
      );
      await this.settle();
      this.member("1").replica.driver.report((node) => node.campaign());
      await this.settle();
      this.lines = [];
    },
    propose: ([id, text]: string[]) => this.member(id).propose(text),
    read: ([id]: string[]) => this.member(id).read(),
    turn: ([id]: string[]) => this.member(id).run(),
    hang: ([id]: string[]) => this.member(id).hang(),
    thaw: ([id]: string[]) => this.member(id).thaw(),
    transfer: ([from, to]: string[]) =>
      this.member(from).replica.driver.report((node) => node.transferLeader(BigInt(to))),
    deliver: ([id]: string[]) => {
      for (const message of this.take(id)) this.member(id).replica.driver.receive(message);
      return this.member(id).run();
    },
    lose: ([id]: string[]) => void this.take(id),
    unreachable: ([from, to]: string[]) => this.member(from).replica.onUnreachable(BigInt(to)),
    settle: () => this.settle(),
    kill: ([id]: string[]) => {
      this.killed = this.member(id);
      for (const { clock, replica } of this.members) {
        if (replica === this.killed.replica) continue;
        replica.onGone(BigInt(id));
        clock.advance(NOTICE_MS);
      }
    },
  };

  run(line: string): Promise<string> {
    const print = async (args: string[], name: keyof Cluster["commands"]): Promise<string> => {
      await this.commands[name](args);
      return this.lines.splice(0).join("\n");
    };
    const names = Object.keys(this.commands) as (keyof Cluster["commands"])[];
    const table = Object.fromEntries(names.map((name) => [name, (args: string[]) => print(args, name)]));
    return runCommand(table, line);
  }

  private member(id: string): Member {
    return this.members[Number(id) - 1];
  }

  private take(id: string): RaftMessage[] {
    const taken = this.messages.filter(({ to }) => to === BigInt(id));
    this.messages = this.messages.filter(({ to }) => to !== BigInt(id));
    return taken;
  }

  private async settle(): Promise<void> {
    for (let isBusy = true; isBusy;) {
      isBusy = false;
      for (const [i, member] of this.members.entries()) {
        const messages = this.take(String(i + 1));
        if (member === this.killed) continue;
        for (const message of messages) member.replica.driver.receive(message);
        isBusy = (await member.run()) || messages.length > 0 || isBusy;
      }
    }
  }
}

testScenarios(`${import.meta.dirname}/testdata`, () => new Cluster());
