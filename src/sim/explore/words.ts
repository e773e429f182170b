// Prints a counterexample that the Raft model checker has found as a test script (in the format of
// raft/scenario.test.ts), so that it can be read and replayed. A restarted member's decision to vote again
// appears as a `take-part` command.

import { describeMessage } from "#raft";
import type { Event } from "./events.js";
import type { Bounds } from "./layout.js";
import { NEVER } from "./machine.js";
import type { Found } from "./search.js";

export function scenarioOf(bounds: Bounds, { problem, before, events }: Found): string {
  const { members, voters = members, hasLearners, preVote, pendingWrites = 0 } = bounds;
  const ids = Array.from({ length: members }, (_, i) => i + 1);
  const learners = hasLearners === true ? ` learners=${ids.slice(voters)}` : "";
  return [
    `# ${problem}.`,
    `cluster voters=${ids.slice(0, voters)}${learners} lazy${preVote === true ? " prevote" : ""}${pendingWrites > 0 ? " async ahead" : ""}${bounds.shortcuts === true ? " shortcuts" : ""}`,
    ...ids.map((id) => `member ${id} term=1`),
    ...before.flatMap((event) => {
      const [command] = wordsOf({ ...event, part: undefined }, bounds);
      return event.input.do === "receive" || command === undefined ? [] : [command, "quiet"];
    }),
    ...events.flatMap((event) => wordsOf(event, bounds)),
    "----",
    "",
  ].join("\n");
}

function wordsOf({ id, input, failsAt, isDuplicate, part }: Event, { members, asks }: Bounds): string[] {
  const work = `work ${id}${failsAt === NEVER ? "" : ` fails=${failsAt}`}`;
  const votes =
    part === undefined ? [] : [`take-part ${id} ${part.term} ${part.required.index} ${part.required.term}`];
  switch (input.do) {
    case "receive":
      return [`receive ${isDuplicate ? "again " : ""}${describeMessage(input.message)}`, work, ...votes];
    case "time out":
      return [`campaign ${id}`, work];
    case "beat":
      return [`tick ${id}`, work];
    case "write":
      return [`propose ${id} w${input.write}`, work];
    case "publish":
      return [`propose ${id} p${id}.${input.run}`, work];
    case "change":
      return [`change ${id} ${{ add: "l", promote: "v", remove: "r" }[input.kind]}${input.id} v1`, work];
    case "transfer":
      return [`transfer ${id} ${input.to}`, work];
    case "persist":
      return [`thread ${id} append 1`, work];
    case "read":
      return [`read ${id} read`, work];
    case "stop":
      return id > 0n ? [`crash ${id}`] : Array.from({ length: members }, (_, i) => `crash ${i + 1}`);
    case "start":
      return [`restart ${id}`, ...(asks === true ? [`abstain ${id}`] : []), ...votes, work];
    case "forget": {
      const { saved, entries } = input.content;
      const { term, vote, commit } = saved;
      return [
        `member ${id} keep=${entries.length} term=${term} vote=${vote} commit=${commit}`,
        `crash ${id}`,
      ];
    }
    default:
      return votes.length > 0 ? [...votes, work] : [];
  }
}
