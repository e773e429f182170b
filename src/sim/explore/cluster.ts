// The model of a small cluster for the Raft model checker, which visits all of its reachable states. It
// applies one member's step to the state of the whole cluster: it records acknowledged writes and reads, adds
// the sent messages to the network, and drops messages that can no longer have an effect.

import { type MemberId, MessageType, type RaftMessage } from "#proto";
import { BLANK, type Content } from "./disk-log.js";
import { type Bounds, Layout, type State, TERMS } from "./layout.js";
import type { Input } from "./machine.js";
import { type Local, type Outcome, Steps } from "./steps.js";
import { hashState, renamingsOf } from "./symmetry.js";

/** An input of a member, and a number that stands for it. */
export type Act = readonly [code: number, input: Input];

export const START: Act = [0, { do: "start" }];
export const STOP: Act = [1, { do: "stop" }];
export const STOP_FOR_GOOD: Act = [2, { do: "stop for good" }];
export const TIME_OUT: Act = [3, { do: "time out" }];
export const BEAT: Act = [4, { do: "beat" }];
export const READ: Act = [5, { do: "read" }];
export const RELAX: Act = [6, { do: "relax" }];
export const LOSE_DISK: Act = [7, { do: "forget", content: BLANK }];
export const PERSIST: Act = [8, { do: "persist" }];
const FURTHER = 10;

export class Cluster {
  readonly layout: Layout;
  readonly steps: Steps;
  readonly ids: readonly MemberId[];
  /** What a member has on its disk when an old copy is put back. */
  oldCopies: readonly Content[] = [];
  /** Set when a step itself violates an invariant. */
  broken: string | undefined;
  private readonly codes = new Map<string, number>();

  constructor(readonly bounds: Bounds) {
    const {
      members,
      voters = members,
      hasLearners,
      asks,
      preVote,
      publications = 0,
      pendingWrites = 0,
    } = bounds;
    this.layout = new Layout(bounds);
    this.ids = Array.from({ length: members }, (_, i) => BigInt(i + 1));
    const rules = {
      voters: this.ids.slice(0, voters),
      members: this.ids,
      pendingWrites,
      learners: hasLearners === true ? this.ids.slice(voters) : [],
      asks: asks === true,
      preVote: preVote === true,
      shortcuts: bounds.shortcuts === true,
      publishes: publications > 0,
    };
    this.steps = new Steps(Object.freeze(rules), renamingsOf(rules.voters));
  }

  /** All members run, and none has ever had a leader. */
  beginning(): State {
    const members = this.ids.map((id) => this.steps.step(this.steps.first(id), START).next);
    return [...members, ...this.layout.beginning()];
  }

  local(state: State, place: number): Local {
    return this.steps.locals.things[state[place]];
  }

  all(state: State): Local[] {
    return this.ids.map((_, place) => this.local(state, place));
  }

  hash(state: State, into: Uint32Array): void {
    hashState(this.steps, this.layout, state, into);
  }

  /** @param name equal for equal inputs, and for no others */
  act(name: string, input: Input): Act {
    let code = this.codes.get(name);
    if (code === undefined) {
      code = FURTHER + 2 * this.codes.size;
      this.codes.set(name, code);
    }
    return [code, input];
  }

  receive(message: number): Act {
    return [FURTHER + 1 + 2 * message, { do: "receive", message: this.steps.messages.things[message] }];
  }

  /** Puts the outcome of a member's step into the state. */
  change(next: number[], place: number, { next: local, acknowledged, reads, sent }: Outcome): void {
    const { layout } = this;
    next[place] = local;
    this.broken = undefined;
    for (const { write, index } of acknowledged)
      next[layout.writes + write - 1] ||= index * TERMS + this.local(next, place).term;
    for (const index of reads) {
      const needed = next[layout.read] - 1;
      if (index < needed)
        this.broken = `a read shows the log up to ${index}, but entry ${needed} was acknowledged before`;
      if (this.bounds.shortcuts !== true) next[layout.read] = 0;
    }
    this.dropOutdated(next, place);
    for (const message of sent) this.send(next, message);
  }

  private dropOutdated(next: number[], place: number): void {
    const { messages } = this.steps;
    const local = this.local(next, place);
    let kept = this.layout.network;
    for (let at = kept; at < next.length; at++) {
      const message = messages.things[next[at]];
      if (message.to !== local.id || mayMatter(message, local)) next[kept++] = next[at];
    }
    next.length = kept;
  }

  private send(next: number[], number: number): void {
    const { network } = this.layout;
    const message = this.steps.messages.things[number];
    if (!mayMatter(message, this.local(next, Number(message.to) - 1))) return;
    if (next.indexOf(number, network) >= 0) return;
    let at = next.length;
    for (; at > network && next[at - 1] > number; at--) next[at] = next[at - 1];
    next[at] = number;
  }
}

/**
 * Whether a message can still have an effect. Connections end with the process, and a response counts only in
 * its term and for the role that sent the request.
 */
function mayMatter({ type, term, reject }: RaftMessage, to: Local): boolean {
  if (!to.isUp) return false;
  switch (type) {
    case MessageType.PreVoteResp:
      // A granted one has the term that follows.
      return term > to.term + (reject ? 0 : 1) || (to.isCandidate && term >= to.term);
    case MessageType.VoteResp:
      return term > to.term || (to.isCandidate && term === to.term);
    case MessageType.AppResp:
    case MessageType.HeartbeatResp:
      return term > to.term || (to.isLeader && term === to.term);
    default:
      return true;
  }
}
