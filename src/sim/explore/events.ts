// Enumerates the successors of a cluster state for the Raft model checker: every message delivery, timeout,
// client request, crash and restart that the scenario's bounds still allow.

import { type MemberId, NO_MEMBER } from "#proto";
import type { Configuration } from "#raft";
import { backgroundActsOf, responseFor } from "./background-acts.js";
import { type Act, BEAT, type Cluster, LOSE_DISK, PERSIST, READ, START, STOP, TIME_OUT } from "./cluster.js";
import type { Budget, State } from "./layout.js";
import { type Input, NEVER } from "./machine.js";
import type { Outcome } from "./steps.js";

/** One event, with what is needed to print it in a counterexample. */
export interface Event {
  /** NO_MEMBER for all. */
  readonly id: MemberId;
  readonly input: Input;
  /** The power fails before the fsync with this number. */
  readonly failsAt: number;
  /** The message may arrive once more. */
  readonly isDuplicate: boolean;
  readonly part: Outcome["part"];
}

export type Visit = (next: State, event: Event) => void;

/** Calls `visit` for each event. */
export function visitNext(cluster: Cluster, state: State, visit: Visit): void {
  new Events(cluster, state, visit).all();
}

class Events {
  constructor(
    private readonly cluster: Cluster,
    private readonly state: State,
    private readonly visit: Visit,
  ) {}

  all(): void {
    const { cluster, state } = this;
    const isQuestionOpen = cluster.bounds.asks === true && this.respond();
    if (isQuestionOpen) return;
    if (this.may("blackouts")) this.blackout();
    for (let place = 0; place < cluster.ids.length; place++) {
      const { isUp, machine } = cluster.local(state, place);
      if (isUp) this.ofMember(place);
      else if (machine.rejection === "") this.ofMachine(place);
    }
  }

  private may(name: Budget): boolean {
    return this.cluster.layout.left(this.state, name) > 0;
  }

  /** Runs an event that has a budget, if any of that is left. */
  private spend(name: Budget, place: number, act: Act): void {
    if (this.may(name)) this.happen(this.cluster.layout.spend(this.state, name), place, act);
  }

  private respond(): boolean {
    for (let place = 0; place < this.cluster.ids.length; place++) {
      const act = responseFor(this.cluster, this.state, place);
      if (act === undefined) continue;
      this.happen(this.state.slice(), place, act);
      return true;
    }
    return false;
  }

  /** The power of all machines fails. */
  private blackout(): void {
    const { steps, layout, ids } = this.cluster;
    const next = layout.spend(this.state, "blackouts");
    next.length = layout.network;
    for (let place = 0; place < ids.length; place++) next[place] = steps.step(next[place], STOP).next;
    this.visit(next, { id: NO_MEMBER, input: STOP[1], failsAt: NEVER, isDuplicate: false, part: undefined });
  }

  private ofMachine(place: number): void {
    const { cluster } = this;
    this.happen(this.state.slice(), place, START);
    this.spend("lostDisks", place, LOSE_DISK);
    const content = cluster.oldCopies[place];
    if (this.may("oldCopies"))
      this.spend("oldCopies", place, cluster.act(`copy ${place}`, { do: "forget", content }));
  }

  private ofMember(place: number): void {
    const { cluster, state } = this;
    const { layout, bounds } = cluster;
    const { isLeader, id, machine } = cluster.local(state, place);
    this.deliveries(place);
    if (machine.process!.pending.length > 0) this.happen(state.slice(), place, PERSIST);
    if (isLeader) this.spend("beats", place, BEAT);
    else this.spend("timeouts", place, TIME_OUT);
    this.spend("crashes", place, STOP);
    if (isLeader && this.may("transfers")) this.transfers(place, id);
    if (isLeader && this.may("changes")) this.changes(place, id, machine.process!.node.configuration);
    const isServing = machine.process?.unready === 0;
    const write = layout.left(state, "writes");
    if (isServing && isLeader)
      this.spend("writes", place, cluster.act(`write ${write}`, { do: "write", write }));
    if (isServing && state[layout.read] === 0 && this.may("reads")) this.read(place);
    if (bounds.asks !== true) return;
    for (const act of backgroundActsOf(cluster, state, place))
      if (act[1].do === "publish") this.spend("publications", place, act);
      else this.happen(state.slice(), place, act);
  }

  private deliveries(place: number): void {
    const { state, cluster } = this;
    const { layout, steps, ids } = cluster;
    for (let at = layout.network; at < state.length; at++) {
      if (steps.messages.things[state[at]].to !== ids[place]) continue;
      const act = cluster.receive(state[at]);
      const rest = state.slice();
      rest.splice(at, 1);
      this.happen(rest, place, act);
      if (this.may("duplicates")) this.happen(layout.spend(state, "duplicates"), place, act, true);
    }
  }

  private read(place: number): void {
    const { layout } = this.cluster;
    const next = layout.spend(this.state, "reads");
    next[layout.read] = 1 + layout.lastAcknowledged(this.state);
    this.happen(next, place, READ);
  }

  private transfers(place: number, leader: MemberId): void {
    for (const to of this.cluster.ids)
      if (to !== leader)
        this.spend("transfers", place, this.cluster.act(`transfer ${to}`, { do: "transfer", to }));
  }

  private changes(place: number, leader: MemberId, configuration: Configuration): void {
    for (const id of this.cluster.ids) {
      const kind = !configuration.has(id) ? "add" : configuration.isLearner(id) ? "promote" : "remove";
      // As in etcd, the others may not learn that their leader has removed itself.
      if (kind === "remove" && id === leader) continue;
      this.spend("changes", place, this.cluster.act(`${kind} ${id}`, { do: "change", kind, id }));
    }
  }

  /**
   * Visits one step of one member, and the same step with a power loss before each of its fsyncs.
   * @param next is modified
   */
  private happen(next: number[], place: number, [code, input]: Act, isDuplicate = false): void {
    const { steps, layout, ids } = this.cluster;
    const id = ids[place];
    const local = next[place];
    const outcome = steps.step(local, [code, input]);
    const { part, syncs } = outcome;
    if (syncs > 0 && layout.left(next, "crashes") > 0)
      for (let failsAt = 0; failsAt < syncs; failsAt++) {
        const failed = steps.step(local, [code, input], failsAt);
        this.follow(layout.spend(next, "crashes"), place, failed, { id, input, failsAt, isDuplicate, part });
      }
    this.follow(next, place, outcome, { id, input, failsAt: NEVER, isDuplicate, part });
  }

  private follow(next: number[], place: number, outcome: Outcome, event: Event): void {
    this.cluster.change(next, place, outcome);
    this.visitWithin(next, event);
  }

  /** If too many messages are in flight, visits every way of losing the surplus. */
  private visitWithin(next: number[], event: Event): void {
    const { network } = this.cluster.layout;
    if (next.length - network <= this.cluster.bounds.messages) return this.visit(next, event);
    for (let at = network; at < next.length; at++) {
      const fewer = next.slice();
      fewer.splice(at, 1);
      this.visitWithin(fewer, event);
    }
  }
}
