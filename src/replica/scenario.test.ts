// A request on its way through the replicas of a cluster (testdata/*.txt): what each member writes, sends, applies and answers, in this order.
//
//   cluster N          members 1 to N, of which the first one leads
//   propose 2 red      a client of member 2 asks for this
//   read 2             a client of member 2 wants to read what is there now
//   turn 1             the next turn of member 1's event loop
//   deliver 1          the messages that wait for member 1, and the turn that follows | lose 1   they are lost
//   settle             all turns and messages, until nothing is left
//   kill 1             the process of member 1 ends, and the others notice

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

  constructor(
    private readonly id: number,
    private readonly cluster: Cluster,
    size: number,
  ) {
    const ids = Array.from({ length: size }, (_, i) => BigInt(i + 1));
    const backend = Object.assign(new TestBackend(), {
      pendingWrites: 0,
      pendingBytes: 0,
      beforeCommit: () => {},
    });
    const origin = {
      clusterId: 1n,
      localId: BigInt(id),
      backend,
      wal: {
        canSaveSync: true,
        hasRoomFor: () => true,
        saveSync: (state: HardState | undefined, entries: readonly Entry[]) => this.write(state, entries),
      },
      peers: ids.map((one) => ({ id: one, context: EMPTY_BYTES })),
      snapshotter: {},
      statistics: new ReplicaStatistics(this.clock),
    } as unknown as Origin;
    const state = {
      apply: (_request: ParsedRequest, entry: Entry) => this.say(`applies ${textOf(entry)}`),
      applyChange: (effective: never) => ({ effective, error: undefined }),
      restore: () => {},
      snapshotData: () => EMPTY_BYTES,
    };
    const links = {
      send: (messages: readonly RaftMessage[]) => {
        for (const message of messages) this.send(message);
      },
      sendImage: () => {},
      reaches: () => true,
      activeSince: () => 0,
    };
    const failure = { report: (error: unknown) => this.say(`fails: ${String(error)}`) };
    const environment = environmentOf(this.clock, {}, { failure });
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

  private write(state: HardState | undefined, entries: readonly Entry[]): void {
    if (entries.length > 0) this.say(`writes ${entries.map(textOf).join(", ")}, and syncs`);
    else this.say(`notes term ${state?.term}, and entry ${state?.commit} as committed`);
  }

  private send(message: RaftMessage): void {
    const { to, type, entries, commit, index, reject } = message;
    const facts = [
      ...(type === MessageType.App || type === MessageType.Prop ? entries.map(textOf) : []),
      ...(commit > 0 ? [`committed up to ${commit}`] : []),
      ...(type === MessageType.AppResp ? [`${reject ? "not " : ""}written up to ${index}`] : []),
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
    cluster: ([size]: string[]) => {
      this.members = Array.from({ length: Number(size) }, (_, i) => new Member(i + 1, this, Number(size)));
      this.settle();
      this.member("1").replica.driver.report((node) => node.campaign());
      this.settle();
      this.lines = [];
    },
    propose: ([id, text]: string[]) => this.member(id).propose(text),
    read: ([id]: string[]) => this.member(id).read(),
    turn: ([id]: string[]) => void this.member(id).clock.turn(),
    deliver: ([id]: string[]) => {
      for (const message of this.take(id)) this.member(id).replica.driver.receive(message);
      this.member(id).clock.turn();
    },
    lose: ([id]: string[]) => void this.take(id),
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

  run(line: string): string {
    const print = (args: string[], name: keyof Cluster["commands"]): string => {
      this.commands[name](args);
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

  private settle(): void {
    for (let isBusy = true; isBusy; ) {
      isBusy = false;
      for (const [i, member] of this.members.entries()) {
        const { clock, replica } = member;
        const messages = this.take(String(i + 1));
        if (member === this.killed) continue;
        for (const message of messages) replica.driver.receive(message);
        isBusy = clock.turn() || messages.length > 0 || isBusy;
      }
    }
  }
}

testScenarios(`${import.meta.dirname}/testdata`, () => new Cluster());
