// Looks up in the history of a simulated run whether a member ran without a restart between two moments. The
// consistency checks need this because a member's state may go back at a restart, to what is on its disk, but
// at no other time.

import type { History, MemberEvent, Place } from "../history.js";

const ENDS: ReadonlySet<MemberEvent["kind"]> = new Set([
  "start",
  "crash",
  "power loss",
  "stop",
  "fatal",
  "start failed",
  "removed",
  "refused",
]);

export class Lives {
  private readonly turns = new Map<Place, number[]>();

  constructor(history: History) {
    for (const event of history.memberEvents) {
      if (!ENDS.has(event.kind)) continue;
      const times = this.turns.get(event.member);
      if (times === undefined) this.turns.set(event.member, [event.time]);
      else times.push(event.time);
    }
  }

  /** Returns true if the member ran from `from` to `to` without a stop or start in between. */
  isSame(member: Place, from: number, to: number): boolean {
    const times = this.turns.get(member);
    return times === undefined || !times.some((time) => time > from && time <= to);
  }
}
