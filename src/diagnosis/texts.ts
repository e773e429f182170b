// Formats member names, sizes, durations and connection errors for the fault reports of `etcdctl doctor` and
// the web console.

import type { MemberFacts } from "./facts.js";

export function nameOf({ name, endpoint, id }: MemberFacts): string {
  return name || endpoint.replace(/^\w+:\/\//, "") || id;
}

/** A member's name together with its endpoint, as far as they are known. */
export function titleOf({ name, endpoint, id }: MemberFacts): string {
  const title = name || id;
  if (title === "" || endpoint === "") return title || endpoint;
  return `${title} (${endpoint})`;
}

export function namesOf(members: readonly MemberFacts[]): string {
  return members.map(nameOf).sort().join(", ");
}

const SIZES = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];

export function size(bytes: number): string {
  let unit = 0;
  let value = bytes;
  while (value >= 999.5 && unit < SIZES.length - 1) [value, unit] = [value / 1000, unit + 1];
  return `${value >= 10 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${SIZES[unit]}`;
}

export function percent(share: number): string {
  return `${Math.floor(share * 100)} %`;
}

const UNITS: readonly (readonly [fromSeconds: number, seconds: number, unit: string])[] = [
  [172_800, 86_400, "days"],
  [7200, 3600, "hours"],
  [120, 60, "minutes"],
  [1, 1, "s"],
  [0, 0.001, "ms"],
];

/** Formats a duration in the largest unit that gives a count of at least two. */
export function duration(seconds: number): string {
  const [, size, unit] = UNITS.find(([from]) => seconds >= from) ?? UNITS[UNITS.length - 1];
  return `${Math.round(seconds / size)} ${unit}`;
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
