// Memoizes the steps of single members for the Raft model checker. A member's next state depends only on its
// own state and its input, so each such pair is computed once, by the real code. A state of the cluster is
// then a few numbers, and most of its successors are table lookups.

import type { MemberId, RaftMessage } from "#proto";
import { Configuration, Role } from "#raft";
import { type Effects, type Input, Machine, NEVER, type Rules } from "./machine.js";
import { copyOf, hashOf, portraitOf, type Renaming } from "./portrait.js";

/** What the search needs to know of a member's state. */
export interface Local {
  readonly machine: Machine;
  readonly id: MemberId;
  readonly isUp: boolean;
  readonly isLeader: boolean;
  readonly isCandidate: boolean;
  readonly term: number;
  /** Entries up to here are committed as far as the member knows. */
  readonly commit: number;
  /** As it counts votes; both halves while the configuration is joint. */
  readonly voters: readonly (readonly MemberId[])[];
  /** A text for each entry of its log. */
  readonly log: readonly string[];
}

export interface Outcome {
  readonly next: number;
  /** Ids of messages to members. */
  readonly sent: readonly number[];
  readonly acknowledged: readonly { readonly write: number; readonly index: number }[];
  readonly reads: readonly number[];
  readonly syncs: number;
  readonly part: Effects["part"];
}

function localOf(machine: Machine): Local {
  const { process, log, id, entries } = machine;
  const node = process?.node;
  const role = node?.basicStatus().role;
  const { saved } = log.content;
  const { incoming, outgoing } = (
    node?.configuration ?? Configuration.fromConfState(log.initialState().confState)
  ).voters;
  return {
    voters: [incoming.ids, outgoing.ids].filter((ids) => ids.length > 0),
    machine,
    id,
    isUp: node !== undefined,
    isLeader: role === Role.Leader,
    isCandidate: role === Role.Candidate || role === Role.PreCandidate,
    term: node?.term ?? saved.term,
    commit: node?.commitIndex ?? saved.commit,
    log: entries.map((entry) => portraitOf(entry, (same) => same)),
  };
}

/** Interns values as numbers, and keeps two 32-bit hashes of each for every renaming of the members. */
class Numbered<T> {
  readonly things: T[] = [];
  readonly hashes: number[] = [];
  /** Of the renamings. */
  readonly count: number;
  private readonly ids = new Map<string, number>();

  constructor(private readonly renamings: readonly Renaming[]) {
    this.count = renamings.length;
  }

  idOf(thing: T, portrait: (rename: Renaming) => string): number {
    const text = portrait(this.renamings[0]);
    const known = this.ids.get(text);
    if (known !== undefined) return known;
    const id = this.things.push(thing) - 1;
    this.ids.set(text, id);
    for (const rename of this.renamings) this.hashes.push(...hashOf(portrait(rename)));
    return id;
  }
}

/** More than the number of fsyncs in any step. */
const SYNCS_MAX = 8;

export class Steps {
  readonly locals: Numbered<Local>;
  readonly messages: Numbered<RaftMessage>;
  /** How many of the distinct steps take each shortcut. */
  readonly shortcuts = { reads: 0, commits: 0 };
  /** By local state, then by the code of the input. */
  private readonly outcomes: Map<number, Outcome>[] = [];

  constructor(
    readonly rules: Rules,
    renamings: readonly Renaming[],
  ) {
    this.locals = new Numbered(renamings);
    this.messages = new Numbered(renamings);
  }

  first(id: MemberId): number {
    return this.keep(new Machine(id, this.rules));
  }

  /** @param code of the input: the same for equal ones, and for no others @param failsAt as for `Machine` */
  step(local: number, [code, input]: readonly [code: number, input: Input], failsAt = NEVER): Outcome {
    const at = code * SYNCS_MAX + (failsAt === NEVER ? 0 : failsAt + 1);
    this.outcomes[local] ??= new Map();
    const outcomes = this.outcomes[local];
    const known = outcomes.get(at);
    if (known !== undefined) return known;
    const machine = copyOf(this.locals.things[local].machine);
    const counters = machine.process?.node.shortcuts ?? { reads: 0, commits: 0 };
    const before = { ...counters };
    const { messages, acknowledged, reads, syncs, part } = machine.step(input, failsAt);
    if (counters.reads > before.reads) this.shortcuts.reads++;
    if (counters.commits > before.commits) this.shortcuts.commits++;
    const sent = messages.map((message) =>
      this.messages.idOf(message, (rename) => portraitOf(message, rename)),
    );
    const outcome = { next: this.keep(machine), sent: [...new Set(sent)], acknowledged, reads, syncs, part };
    outcomes.set(at, outcome);
    return outcome;
  }

  private keep(machine: Machine): number {
    return this.locals.idOf(localOf(machine), (rename) => portraitOf(machine, rename));
  }
}
