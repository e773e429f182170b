// The steps that add, promote and remove members.
//
// A run changes the membership itself, and does not leave that to auto-join, which needs a restart of the voters
// before it adds a member. A new member is added as a standby, because auto-join leaves a standby alone however long
// it takes to start.

import { hexId } from "#base";
import type { Member } from "#client";
import { hasStarted, hostOf, installedHost, isDown, isInTransit, isOfCluster, peerUrlsIn } from "./facts.js";
import { install, installPackage } from "./preparation.js";
import { joiningFiles } from "./staging.js";
import {
  act,
  after,
  type ClusterChange,
  type Decision,
  DONE,
  here,
  type MemberTurn,
  type Turn,
  wait,
} from "./turn.js";

export function join(turn: MemberTurn): Decision {
  const member = turn.facts.memberAt(turn.place.host);
  const admission = admit(turn);
  if (admission !== undefined || !member?.isLearner) return admission ?? DONE;
  return change(turn, "promoting it to a voter", { kind: "promote", id: member.id });
}

export function standby(turn: MemberTurn): Decision {
  const member = turn.facts.memberAt(turn.place.host);
  return member?.isLearner === false ? leave(turn, member) : (admit(turn) ?? DONE);
}

/**
 * Makes the machine a member, and returns undefined once it is one or is moving. Its data is moved aside only if a
 * quorum has confirmed after its stop that it is not a member, because auto-join may add it until then.
 */
function admit(turn: MemberTurn): Decision | undefined {
  const { facts, goal, machine, place, done } = turn;
  const member = facts.memberAt(place.host);
  if (member === undefined) {
    if (facts.moverTo(place, goal.token) !== undefined) return undefined;
    const news = "adding it to the cluster";
    if (done.includes("clear"))
      return change(turn, news, { kind: "add", peerUrls: peerUrlsIn(place.variables) });
    if (done.includes("stop") && !machine.isRunning) return act(news, ...here(turn, { kind: "clear" }));
    return after(installPackage(turn), act(news, ...here(turn, { kind: "stop" })));
  }
  if (hasStarted(member) && !(done.includes("install") && isDown(machine))) return undefined;
  if (!isDown(machine)) return wait("it runs, but has not joined the cluster", { logAt: place.host });
  if (done.includes("install")) return act(undefined, ...here(turn, { kind: "start" }));
  return after(
    installPackage(turn),
    act(undefined, ...install(turn, joiningFiles(place, member, facts.members))),
  );
}

/** Of the machines that leave, this removes those early that are down or do not vote. */
export function drop(turn: Turn): Decision {
  const { facts, goal, place } = turn;
  const member = facts.memberAt(place.host);
  if (member === undefined) return DONE;
  const isMoving = goal.wanted.some((one) => facts.moverTo(one, goal.token) === member);
  if (!member.isLearner && (facts.outageOf(member) === undefined || isMoving)) return DONE;
  const news = `removing the member ${hexId(member.id)}, which is down or does not vote`;
  return change(turn, news, { kind: "remove", id: member.id });
}

export function remove(turn: Turn): Decision {
  const { facts, goal, place, done } = turn;
  const member = facts.memberAt(place.host);
  if (member !== undefined) return leave(turn, member);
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
  return act("stopping and disabling it", ...here(turn, { kind: "stop" }));
}

function leave(turn: Turn, member: Member): Decision {
  const removal = change(turn, `removing the member ${hexId(member.id)}`, { kind: "remove", id: member.id });
  return after(handOver(turn, member), removal);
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
