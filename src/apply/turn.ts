// The input and the output of a decision. A turn is one step for one machine.

import type { Facts } from "./facts.js";
import type { Goal, Wanted } from "./goal.js";
import type { MachineState, Operation } from "./ports.js";
import type { Place, StepName } from "./steps.js";

export type ClusterChange =
  | { readonly kind: "add"; readonly peerUrls: readonly string[] }
  | { readonly kind: "promote" | "remove" | "moveLeader"; readonly id: bigint }
  | { readonly kind: "setPeerUrls"; readonly id: bigint; readonly peerUrls: readonly string[] }
  | { readonly kind: "rbac" | "snapshot" }
  | { readonly kind: "compare"; readonly urls: readonly string[] };

export type Action =
  | { readonly on: "machine"; readonly host: string; readonly operation: Operation }
  | { readonly on: "cluster"; readonly via: string; readonly change: ClusterChange }
  /** Tries again to reach a machine. */
  | { readonly on: "network"; readonly host: string }
  /** Goes on only if the operator agrees. */
  | { readonly on: "operator"; readonly question: string; readonly otherwise: string }
  /** Records in the setup directory that the machines are as it describes them. */
  | { readonly on: "directory" };

export type Decision =
  /** Carry these out in order, up to the first that fails, and then observe again. */
  | {
      readonly kind: "act";
      readonly actions: readonly Action[];
      readonly news?: string | undefined;
      /** The later actions for whose sake these are taken. They must be safe now too. */
      readonly prepares?: readonly Action[];
    }
  | Objection
  /** The turn has nothing left to do. */
  | { readonly kind: "done"; readonly warning?: string };

/** Observe again, and fail with `problem` if it lasts. */
export interface Objection {
  readonly kind: "wait";
  readonly problem: string;
  /** How long it may last, if that is less than --timeout. */
  readonly patienceMs?: number;
  /** The machine whose log may explain the problem. */
  readonly logAt?: string | undefined;
  /** Whether it concerns more than the turn's machine. */
  readonly isAboutAll?: boolean;
}

/** All that a run remembers. A run that starts without it only repeats work. */
export interface Progress {
  /** The kinds of the actions that have succeeded in this turn. */
  readonly done: readonly string[];
  /** For how long the turn has been waiting without an action. */
  readonly waitedMs: number;
  /** The time since the run has last installed files. */
  readonly sinceInstallMs: number;
}

export interface Turn extends Progress {
  readonly step: StepName;
  readonly place: Place;
  readonly goal: Goal;
  readonly facts: Facts;
}

/** The turn of a member that the cluster is to have, and whose machine has been observed. */
export interface MemberTurn extends Turn {
  readonly place: Wanted;
  readonly machine: MachineState;
}

export const DONE: Decision = { kind: "done" };

export function act(news: string | undefined, ...actions: readonly Action[]): Decision {
  return { kind: "act", actions, news };
}

/** Returns the preparation if one is still needed, or else the decision that it prepares. */
export function after(preparation: Decision | undefined, decision: Decision): Decision {
  if (preparation?.kind !== "act" || decision.kind !== "act") return preparation ?? decision;
  return { ...preparation, prepares: decision.actions };
}

/** Returns undefined unless the directory has a member on this machine, and the machine has been observed. */
export function memberTurn(turn: Turn, host: string): MemberTurn | undefined {
  const place = turn.goal.wanted.find((one) => one.host === host);
  const machine = turn.facts.machineAt(host);
  return place && machine && { ...turn, place, machine };
}

/** Returns the actions that run these operations on the turn's machine. */
export function here({ place }: Turn, ...operations: readonly (Operation | false)[]): Action[] {
  return operations.flatMap((operation) => (operation ? { on: "machine", host: place.host, operation } : []));
}

export function wait(problem: string, more: Omit<Objection, "kind" | "problem"> = {}): Objection {
  return { kind: "wait", problem, ...more };
}

/** Ends the run at once. */
export function fail(problem: string, logAt?: string): Objection {
  return wait(problem, { patienceMs: 0, logAt });
}

export function kindOf(action: Action): string {
  if (action.on === "machine") return action.operation.kind;
  return action.on === "cluster" ? action.change.kind : action.on;
}
