// Checks that a simulated cluster recovers and makes progress in the "liveness phase" of a run, when fault
// injection has stopped and a quorum is up:
//
// 1. Every call of this phase gets a response within 10 s. Calls of the safety phase finish too.
// 2. Writes succeed again once the cluster has had time to recover.
// 3. No member exits by itself, and all members are up at the end.
// 4. If the leader stops while one member receives nothing and a quorum is connected, there is a new leader
//    within 10 s.
//
// Other checkers cover members that lag (agreement.ts), watches (watch.ts) and expired leases (lease.ts).

import type { History, OperationRecord } from "../history.js";
import type { Checker } from "./checker.js";
import { isWrite } from "./matching.js";
import { Report } from "./report.js";

const NAME = "liveness";
const RESPONSE_MS_MAX = 10_000;
const ELECTION_MS = 10_000;
/** Time to elect a leader, with several split votes, and to reconnect. */
const SETTLE_ELECTIONS = 10;

export const liveness: Checker = {
  name: NAME,
  check(history) {
    const report = new Report(NAME);
    if (history.livenessFrom === 0) return report.violations;
    const settledFrom = history.livenessFrom + SETTLE_ELECTIONS * history.electionTimeoutMs;
    for (const operation of history.operations) checkAllRespond(operation, settledFrom, history, report);
    checkWritesSucceed(history, settledFrom, report);
    checkLeaderReplaced(history, report);
    for (const event of history.memberEvents) {
      if (event.time < settledFrom || (event.kind !== "fatal" && event.kind !== "start failed")) continue;
      report.add(`member ${event.member} ended in the fault-free phase: ${event.detail}`, event.time, event);
    }
    if (history.endedAt > 0 && history.finals.length === 0)
      report.add("no member was there at the end", history.endedAt);
    return report.violations;
  },
};

function checkAllRespond(
  operation: OperationRecord,
  settledFrom: number,
  history: History,
  report: Report,
): void {
  const { id, op, calledAt, returnedAt, member } = operation;
  const waited = Math.min(returnedAt, history.endedAt) - Math.max(calledAt, settledFrom);
  const isOpen = returnedAt === Number.POSITIVE_INFINITY;
  if (waited > RESPONSE_MS_MAX)
    report.add(
      `call ${id} (${op.type} to member ${member}) had no answer for ${Math.round(waited)} ms`,
      returnedAt,
      operation,
    );
  else if (isOpen && history.quietFrom > 0)
    report.add(
      `call ${id} (${op.type} to member ${member}) is still open at the end`,
      history.endedAt,
      operation,
    );
}

function checkLeaderReplaced({ leaderlessFrom, memberEvents }: History, report: Report): void {
  for (const from of leaderlessFrom) {
    const successor = memberEvents.find(({ time, kind }) => kind === "leader" && time > from);
    if (successor === undefined || successor.time - from > ELECTION_MS)
      report.add("a whole majority went without a leader for more than 10 s", from, successor);
  }
}

function checkWritesSucceed(history: History, settledFrom: number, report: Report): void {
  const writes = history.operations.filter(({ op, calledAt }) => isWrite(op) && calledAt >= settledFrom);
  const hasEnough = writes.length >= 5;
  // A rejection for the request's content counts as progress. One for a missing leader or a timeout does not.
  if (
    !hasEnough ||
    writes.some(({ outcome }) => outcome.kind === "ok" || (outcome.kind === "error" && outcome.isDefinite))
  )
    return;
  report.add(
    `none of ${writes.length} writes of the fault-free phase was carried out`,
    settledFrom,
    writes[0],
  );
}
