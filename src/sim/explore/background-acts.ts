// Generates the steps that a recently started member takes on its own in the Raft model checker: polling the
// other members before it votes, timing out, and publishing itself. They mirror the server's background tasks
// voting-right.ts and readiness.ts.

import { NO_MEMBER } from "#proto";
import { isUpToDate } from "#raft";
import { PROOF_TIMEOUTS } from "#server";
import { type Act, type Cluster, RELAX } from "./cluster.js";
import type { State } from "./layout.js";
import { NO_START } from "./machine.js";
import type { Local } from "./steps.js";

/** Returns the next response to a member's poll. Running members respond immediately. */
export function responseFor(cluster: Cluster, state: State, place: number): Act | undefined {
  const { machine, id } = cluster.local(state, place);
  const responses = machine.process?.question?.responses;
  if (responses === undefined) return undefined;
  const other = othersOf(cluster, state, place).find(({ isUp, id: from }) => isUp && !responses.has(from));
  const peerStatus = other?.machine.peerStatusOf(id);
  if (other === undefined || peerStatus === undefined) return undefined;
  const name = `hear ${other.id} ${Object.values(peerStatus)}`;
  return cluster.act(name, { do: "hear", from: other.id, peerStatus });
}

/** What may happen when time passes. */
export function backgroundActsOf(cluster: Cluster, state: State, place: number): Act[] {
  const { machine, term } = cluster.local(state, place);
  if (machine.process === undefined) return [];
  const { question, required, unready, publishedIn, node } = machine.process;
  const others = othersOf(cluster, state, place);
  const acts: Act[] = [];
  const timeouts = question?.timeouts === 0 ? 1 : PROOF_TIMEOUTS;
  const isAwaited = cluster.bounds.startsTogether === true && others.some(mayStart);
  if (question !== undefined && question.timeouts < timeouts && !isAwaited)
    acts.push(cluster.act(`wait ${timeouts}`, { do: "wait", timeouts }));
  const isLeaderless = node.leader === NO_MEMBER;
  // A member with the entry would have been elected in this time.
  if (required !== undefined && isLeaderless && !others.some((other) => hasEntry(other, required)))
    acts.push(RELAX);
  if (unready > 0 && unready !== NO_START && !isLeaderless && publishedIn !== term)
    acts.push(cluster.act(`publish ${unready}`, { do: "publish", run: unready }));
  return acts;
}

/** The members that this one knows. */
function othersOf(cluster: Cluster, state: State, place: number): Local[] {
  const configuration = cluster.local(state, place).machine.process?.node.configuration;
  return cluster.all(state).filter(({ id }, i) => i !== place && configuration?.has(id) === true);
}

function mayStart({ isUp, machine }: Local): boolean {
  return !isUp && machine.rejection === "";
}

function hasEntry({ machine }: Local, entry: Parameters<typeof isUpToDate>[1]): boolean {
  return machine.process !== undefined && isUpToDate(machine.process.node.last, entry);
}
