// Checks every action on its way out of `decide`, so that no step can forget a check. The steps only say what they
// want to do. This file says which evidence each kind of action needs, and checks.ts looks for that evidence.

import type { Member } from "#client";
import type { Checks } from "./checks.js";
import { isDown } from "./facts.js";
import {
  type Action,
  type ClusterChange,
  type Decision,
  type MemberTurn,
  memberTurn,
  type Objection,
  type Turn,
} from "./turn.js";

/** Returns the decision, or the first objection to one of its actions or to those that they prepare. */
export function guarded(decision: Decision, turn: Turn, checks: Checks): Decision {
  if (decision.kind !== "act") return decision;
  for (const action of [...decision.actions, ...(decision.prepares ?? [])]) {
    const objection = objectionTo(action, turn, checks);
    if (objection !== undefined) return objection;
  }
  return decision;
}

function objectionTo(action: Action, turn: Turn, checks: Checks): Objection | undefined {
  if (action.on === "cluster") return beforeChange(action.change, turn, checks);
  if (action.on !== "machine") return undefined;
  const [machine, own] = [turn.facts.machineAt(action.host), memberTurn(turn, action.host)];
  switch (action.operation.kind) {
    case "stop":
      return machine && checks.isIdle(turn, machine);
    case "restore":
      return checks.isStopped(turn);
    case "install":
      return own && (checks.isNoCopy(own) ?? checks.keepsData(own));
    case "restart":
      return own && beforeRestart(own, checks);
    default:
      return undefined;
  }
}

function beforeChange(change: ClusterChange, turn: Turn, checks: Checks): Objection | undefined {
  const member = turn.facts.members.find(({ id }) => "id" in change && id === change.id);
  if (member === undefined) return undefined;
  if (change.kind === "remove") return beforeRemoval(member, turn, checks);
  if (change.kind === "promote") return checks.isLearnerUp(turn, member) ?? checks.mayPromote(turn, member);
  // The others cannot reach a member between the change of its address and its restart.
  const mover = change.kind === "setPeerUrls" ? memberTurn(turn, turn.place.host) : undefined;
  return mover && beforeRestart(mover, checks);
}

function beforeRemoval(member: Member, turn: Turn, checks: Checks): Objection | undefined {
  if (member.isLearner) return undefined;
  if (turn.facts.outageOf(member) === undefined) return checks.mayRemoveHealthy(turn, member);
  return checks.isLastingOutage(turn, member) ?? checks.mayRemoveDown(turn, member);
}

function beforeRestart(turn: MemberTurn, checks: Checks): Objection | undefined {
  const { facts, goal, machine, place } = turn;
  if (facts.quorum === undefined) return isDown(machine) ? undefined : checks.isOnlyVoter(turn);
  const member = facts.moverTo(place, goal.token) ?? facts.memberAt(place.host);
  if (member === undefined || member.isLearner || !machine.isRunning || !machine.hasAddress) return undefined;
  if (!machine.isActive) return checks.mayRestartUnready(turn, member);
  const mayRestart = turn.step === "revert" ? checks.mayGoBack : checks.mayRestartReady;
  return checks.notCorrupt(turn) ?? mayRestart(turn, member);
}
