// The steps that add, promote and remove members.
//
// A run changes the membership itself, and does not leave that to auto-join, which needs a restart of the voters
// before it adds a member. A new member is added as a standby, because auto-join leaves a standby alone however long
// it takes to start.

import { hexId } from "#base";
import type { Member } from "#client";
import type { Checks } from "./checks.js";
import { hasStarted, hostOf, installedHost, isDown, isInTransit, isOfCluster, peerUrlsIn } from "./facts.js";
import { DOUBT_MS } from "./limits.js";
import { install, installPackage } from "./preparation.js";
import { joiningFiles } from "./staging.js";
import {
  act,
  type ClusterChange,
  type Decision,
  DONE,
  here,
  type MemberTurn,
  type Turn,
  wait,
} from "./turn.js";

export function join(turn: MemberTurn, checks: Checks): Decision {
  const member = turn.facts.memberAt(turn.place.host);
  const admission = admit(turn, checks);
  if (admission !== undefined || !member?.isLearner) return admission ?? DONE;
  if (isDown(turn.machine)) return wait("it is down, so it is not promoted", { logAt: turn.place.host });
  const promotion = { kind: "promote", id: member.id } as const;
  return checks.othersHealthy(turn, member) ?? change(turn, "promoting it to a voter", promotion);
}

export function standby(turn: MemberTurn, checks: Checks): Decision {
  const member = turn.facts.memberAt(turn.place.host);
  return member?.isLearner === false ? leave(turn, member, checks) : (admit(turn, checks) ?? DONE);
}

/**
 * Makes the machine a member, and returns undefined once it is one or is moving. Its data is moved aside only if a
 * quorum has confirmed after its stop that it is not a member, because auto-join may add it until then.
 */
function admit(turn: MemberTurn, checks: Checks): Decision | undefined {
  const { facts, goal, machine, place, done } = turn;
  const member = facts.memberAt(place.host);
  if (member === undefined) {
    if (facts.moverTo(place, goal.token) !== undefined) return undefined;
    const news = "adding it to the cluster";
    if (done.includes("clear"))
      return change(turn, news, { kind: "add", peerUrls: peerUrlsIn(place.variables) });
    if (done.includes("stop") && !machine.isRunning) return act(news, ...here(turn, { kind: "clear" }));
    return checks.isIdle(turn, machine) ?? installPackage(turn) ?? act(news, ...here(turn, { kind: "stop" }));
  }
  if (hasStarted(member) && !(done.includes("install") && isDown(machine))) return undefined;
  if (!isDown(machine)) return wait("it runs, but has not joined the cluster", { logAt: place.host });
  if (done.includes("install")) return act(undefined, ...here(turn, { kind: "start" }));
  return installPackage(turn) ?? act(undefined, ...install(turn, joiningFiles(place, member, facts.members)));
}

/** Of the machines that leave, this removes those early that are down or do not vote. */
export function drop(turn: Turn, checks: Checks): Decision {
  const { facts, goal, place, waitedMs } = turn;
  const member = facts.memberAt(place.host);
  if (member === undefined) return DONE;
  if (!member.isLearner) {
    const outage = facts.outageOf(member);
    if (outage === undefined || goal.wanted.some((one) => facts.moverTo(one, goal.token) === member))
      return DONE;
    if (waitedMs < DOUBT_MS) return wait(outage);
  }
  const news = `removing the member ${hexId(member.id)}, which is down or does not vote`;
  return checks.quorumRemains(turn, member, true) ?? change(turn, news, { kind: "remove", id: member.id });
}

export function remove(turn: Turn, checks: Checks): Decision {
  const { facts, goal, place, done } = turn;
  const member = facts.memberAt(place.host);
  if (member !== undefined) return leave(turn, member, checks);
  const machine = facts.machineAt(place.host);
  if (machine === undefined) {
    if (!done.includes("network")) return act(undefined, { on: "network", host: place.host });
    const again = `${goal.command} remove ${place.name}=${place.host}`;
    return {
      kind: "done",
      warning: `${place.host} cannot be reached. If that machine returns, run: ${again}`,
    };
  }
  // The machine may have moved to another address, and be a member there.
  if (!isOfCluster(machine, goal.token) || installedHost(machine) !== place.host || isInTransit(machine))
    return DONE;
  if (done.includes("stop") && !machine.isRunning)
    return act(undefined, ...here(turn, { kind: "clear" }, { kind: "forget" }));
  return checks.isIdle(turn, machine) ?? act("stopping and disabling it", ...here(turn, { kind: "stop" }));
}

function leave(turn: Turn, member: Member, checks: Checks): Decision {
  const removal = change(turn, `removing the member ${hexId(member.id)}`, { kind: "remove", id: member.id });
  if (member.isLearner) return removal;
  if (turn.facts.voters.length === 1)
    return wait("it is the only voter. Add another one first", { patienceMs: 0 });
  return checks.othersHealthy(turn, member) ?? handOver(turn, member) ?? removal;
}

/** If the member leads, this makes another voter the leader, preferably one that stays. */
export function handOver({ facts, goal, done }: Turn, member: Member): Decision | undefined {
  const probe = facts.probeOf(member);
  if (probe?.state !== "serving" || probe.leader !== member.id || done.includes("moveLeader"))
    return undefined;
  const others = facts.voters.filter((one) => one.id !== member.id && facts.outageOf(one) === undefined);
  const stays = ({ peerUrls }: Member): boolean =>
    goal.wanted.some(({ host, isStandby }) => !isStandby && peerUrls.map(hostOf).includes(host));
  const heir = others.find(stays) ?? others.at(0);
  return (
    heir && act(undefined, { on: "cluster", via: probe.url, change: { kind: "moveLeader", id: heir.id } })
  );
}

export function change(turn: Turn, news: string | undefined, request: ClusterChange): Decision {
  return act(news, { on: "cluster", via: contactFor(turn, request), change: request });
}

/** Prefers a voter other than the one that is changed, which may exit before it has responded. */
export function contactFor({ facts }: Turn, request: ClusterChange): string {
  const others = facts.voters.filter(({ id }) => !("id" in request) || id !== request.id);
  const probe = others.map((one) => facts.probeOf(one)).find((one) => one?.state === "serving");
  return probe?.url ?? facts.quorum?.url ?? "";
}
