// Formats member names, percentages and connection errors for the fault reports of `etcdctl doctor` and
// the web console.

import type { MemberFacts } from "./facts.js";

export function memberLabel({ name, endpoint, id }: MemberFacts): string {
  return name || endpoint.replace(/^\w+:\/\//, "") || id;
}

/** A member's name together with its endpoint, as far as they are known. */
export function titleOf({ name, endpoint, id }: MemberFacts): string {
  const title = name || id;
  if (title === "" || endpoint === "") return title || endpoint;
  return `${title} (${endpoint})`;
}

export function namesOf(members: readonly MemberFacts[]): string {
  return members.map(memberLabel).sort().join(", ");
}

export function percent(share: number): string {
  return `${Math.floor(share * 100)} %`;
}

const FAILURES: readonly (readonly [code: RegExp, text: string])[] = [
  [/ECONNREFUSED/, "connection refused"],
  [/ECONNRESET|socket hang up|socket disconnected/, "connection closed without a response"],
  [/ETIMEDOUT/, "connection timed out"],
  [/EHOSTUNREACH|ENETUNREACH/, "no route to host"],
  [/ENOTFOUND|EAI_AGAIN/, "its host name does not resolve"],
];

/** Why a member does not respond, with Node's error codes translated into words. */
export function reasonOf({ failure }: MemberFacts): string {
  return FAILURES.find(([code]) => code.test(failure))?.[1] ?? failure;
}
