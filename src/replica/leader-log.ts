// Logs every change of the leader, on every member. The lines use etcd's wording, because existing tools
// follow the leader by parsing them.

import type { Logger } from "#base";
import { type MemberId, NO_MEMBER } from "#proto";

export class LeaderLog {
  private known = NO_MEMBER;

  constructor(
    private readonly localId: MemberId,
    private readonly logger: Logger,
  ) {}

  /**
   * @param leader NO_MEMBER while there is none
   * @returns whether a leader was elected since the last call, even if it is the same one as before
   */
  note(leader: MemberId, term: number): boolean {
    const before = this.known;
    if (leader === before) return false;
    this.known = leader;
    const [from, to] = [before.toString(16), leader.toString(16)];
    let change = `changed leader from ${from} to ${to}`;
    if (before === NO_MEMBER) change = `elected leader ${to}`;
    else if (leader === NO_MEMBER) change = `lost leader ${from}`;
    this.logger.info(`raft.node: ${this.localId.toString(16)} ${change} at term ${term}`);
    return leader !== NO_MEMBER;
  }
}
