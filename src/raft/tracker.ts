// Tracks the cluster as the leader or a candidate sees it: the current configuration, the replication
// progress of each member, and the votes of the current election. From these it derives the inputs to the
// commit index, the election result, and whether a quorum is still responding. Members are always visited in
// ascending ID order, which keeps runs deterministic.

import { panic } from "#base";
import type { MemberId } from "#proto";
import { Configuration } from "./configuration.js";
import { Inflights, Progress } from "./progress.js";
import type { AckedIndexes, VoteResult } from "./quorum.js";

export class Tracker implements AckedIndexes {
  configuration = Configuration.EMPTY;
  /** The progress of each member, sorted by ID. */
  members: readonly Progress[] = [];
  /** The votes received in the current election. True means granted. */
  readonly votes = new Map<MemberId, boolean>();
  /** The same objects as `members`, keyed by ID. */
  readonly progress = new Map<MemberId, Progress>();

  constructor(
    private readonly inflightMessagesMax: number,
    private readonly inflightBytesMax: number,
  ) {}

  ackedIndex(id: MemberId): number {
    return this.progress.get(id)?.match ?? 0;
  }

  /**
   * Switches to a new configuration. Existing members keep their progress. New members are probed from the
   * end of the leader's log, and start as active so that they do not fail the next quorum check.
   * @param removed the members that the change removed. If it also added one of them again, that one counts
   *   as new.
   */
  switchTo(configuration: Configuration, lastIndex: number, removed: readonly MemberId[] = []): void {
    const problem = configuration.problem();
    if (problem !== undefined) panic("invalid configuration", { problem, to: configuration.describe() });
    this.configuration = configuration;
    const members: Progress[] = [];
    for (const id of configuration.memberIds()) {
      const isLearner = configuration.isLearner(id);
      const known = removed.includes(id) ? undefined : this.progress.get(id);
      if (known !== undefined) known.isLearner = isLearner;
      members.push(known ?? new Progress(id, Math.max(lastIndex, 1), isLearner, true, this.newInflights()));
    }
    this.members = members;
    this.progress.clear();
    for (const member of members) this.progress.set(member.id, member);
  }

  /** Resets the progress of all members for a new term. */
  resetProgress(self: MemberId, lastIndex: number): void {
    for (const member of this.members) {
      member.resetForTerm(member.id === self ? lastIndex : 0, lastIndex + 1);
    }
  }

  get isSingleton(): boolean {
    const voters = this.configuration.voters;
    return voters.incoming.size === 1 && !voters.isJoint;
  }

  electionResult(): VoteResult {
    return this.configuration.voters.voteResult(this.votes);
  }

  /** Returns true if a quorum has responded since the leader's last check. */
  quorumActive(): boolean {
    const active = this.members.filter(({ recentActive }) => recentActive);
    return this.configuration.voters.isQuorum(active.map(({ id }) => id));
  }

  private newInflights(): Inflights {
    return new Inflights(this.inflightMessagesMax, this.inflightBytesMax);
  }

  /** Formats the configuration, followed by one line per member. */
  describe(): string {
    const lines = this.members.map((member) => `${member.id.toString(16)}: ${member.describe()}`);
    return [this.configuration.describe(), ...lines].join("\n");
  }
}
