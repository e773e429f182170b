// Compares the state that has no revisions: leases, users, roles, members and alarms. The member cannot be
// asked what that was at a given entry. But a response shows its state at some entry between the applied
// index before the request and the commit index after it. So a fact is equal if the copy has it at any entry
// of that window, and different only if it has it at none. This file is pure.

import type { Permission } from "#auth";
import { quoteBytes, quoteText } from "#base";
import { hexId, type Member } from "#cluster";
import type { LeaseId } from "#proto";
import type { State } from "#state";
import { CHANGES_AUTH, type EntryTest, namesAccount, namesLease, namesMember, ofKind } from "./entries.js";
import { MINIMUM_TTL_MAX } from "./limits.js";

export interface Fact {
  /** What it is about, such as `lease 1f`. */
  readonly name: string;
  /** What the member said about it. */
  readonly theirs: string;
  /** What a state of ours says about it. */
  ours(state: State): string;
  /** Selects the entries that can change it. */
  readonly concerns: EntryTest;
}

const ABSENT = "absent";
const presence = (exists: boolean): string => (exists ? "present" : ABSENT);
const listOf = (items: readonly string[]): string => `[${items.toSorted().join(", ")}]`;

/**
 * The facts that no state of their window has had so far, each with the values that it had instead. The
 * response may belong to any of those states, so the last value alone may not be the one that differs.
 */
export type OpenFacts = Map<Fact, Set<string>>;

/** Removes the facts that a state has, and records its values of the others. */
export function matchFacts(open: OpenFacts, state: State): void {
  for (const [fact, values] of open) {
    const ours = fact.ours(state);
    if (ours === fact.theirs) open.delete(fact);
    else values.add(ours);
  }
}

/** Returns the items that are in only one of two lists, each with whether that is the member's. */
function disputed<T>(theirs: readonly T[], ours: readonly T[]): [item: T, isTheirs: boolean][] {
  const [a, b] = [new Set(theirs), new Set(ours)];
  return [...theirs, ...ours]
    .filter((item) => a.has(item) !== b.has(item))
    .map((item) => [item, a.has(item)]);
}

const leaseName = (id: LeaseId): string => `lease ${BigInt.asUintN(64, id).toString(16).padStart(16, "0")}`;

export function leaseListFacts(theirs: readonly LeaseId[], state: State): Fact[] {
  return disputed(theirs, state.leases.list()).map(([id, isTheirs]) => ({
    name: leaseName(id),
    theirs: presence(isTheirs),
    ours: ({ leases }) => presence(leases.exists(id)),
    concerns: namesLease(id),
  }));
}

/** The leader raises a short TTL to a minimum that depends on its flags, so short ones are not told apart. */
export function leaseTtlFact(id: LeaseId, theirs: number | undefined): Fact {
  const text = (ttl: number | undefined): string => {
    if (ttl === undefined) return ABSENT;
    return `granted for ${ttl <= MINIMUM_TTL_MAX ? `at most ${MINIMUM_TTL_MAX}` : ttl} s`;
  };
  const ours = ({ leases }: State): string => text(leases.lookup(id)?.ttl);
  return { name: leaseName(id), theirs: text(theirs), ours, concerns: namesLease(id) };
}

export function authFacts(theirs: { readonly enabled: boolean; readonly revision: number }): Fact[] {
  const enabled = (auth: typeof theirs): string => (auth.enabled ? "enabled" : "disabled");
  const concerns = CHANGES_AUTH;
  return [
    { name: "authentication", theirs: enabled(theirs), ours: ({ auth }) => enabled(auth), concerns },
    {
      name: "the auth revision",
      theirs: `${theirs.revision}`,
      ours: ({ auth }) => `${auth.revision}`,
      concerns,
    },
  ];
}

function aboutAccount(kind: "user" | "role", name: string): Pick<Fact, "name" | "concerns"> {
  return { name: `${kind} ${quoteText(name)}`, concerns: namesAccount(kind, name) };
}

export function accountListFacts(kind: "user" | "role", theirs: readonly string[], state: State): Fact[] {
  return disputed(theirs, state.auth[`${kind}s`].names()).map(([name, isTheirs]) => ({
    ...aboutAccount(kind, name),
    theirs: presence(isTheirs),
    ours: ({ auth }) => presence(auth[`${kind}s`].get(name) !== undefined),
  }));
}

export function userFact(name: string, theirs: readonly string[] | undefined): Fact {
  const text = (roles: typeof theirs): string =>
    roles === undefined ? ABSENT : `in the roles ${listOf(roles.map(quoteText))}`;
  const ours = ({ auth }: State): string => text(auth.users.get(name)?.roles);
  return { ...aboutAccount("user", name), theirs: text(theirs), ours };
}

export function roleFact(name: string, theirs: readonly Permission[] | undefined): Fact {
  const one = ({ type, key, rangeEnd }: Permission): string =>
    `${["read", "write", "readwrite"][type] ?? type} ${quoteBytes(key)} to ${quoteBytes(rangeEnd)}`;
  // The member reports a permission for all keys in place of those that the root role has stored.
  const text = (permissions: typeof theirs): string =>
    permissions === undefined || name === "root"
      ? presence(permissions !== undefined)
      : `allowed to ${listOf(permissions.map(one))}`;
  const ours = ({ auth }: State): string => text(auth.roles.get(name)?.permissions);
  return { ...aboutAccount("role", name), theirs: text(theirs), ours };
}

export function memberFacts(theirs: readonly Member[], state: State): Fact[] {
  const text = (member: Member | undefined): string => {
    if (member === undefined) return ABSENT;
    const urls = [member.peerUrls, member.clientUrls].map((list) => listOf(list.map(quoteText)));
    return `the ${member.isLearner ? "learner" : "voter"} ${quoteText(member.name)} at ${urls.join(" and ")}`;
  };
  return [...new Set([...theirs, ...state.members.list()].map(({ id }) => id))].map((id) => ({
    name: `member ${hexId(id)}`,
    theirs: text(theirs.find((member) => member.id === id)),
    ours: ({ members }) => text(members.member(id)),
    concerns: namesMember(id),
  }));
}

export function alarmFacts(theirs: readonly string[]): Fact[] {
  return ["NOSPACE", "CORRUPT"].map((type) => ({
    name: `the alarm ${type}`,
    theirs: presence(theirs.includes(type)),
    ours: ({ alarms }) => presence(alarms.names().includes(type)),
    concerns: ofKind(/^Alarm$/),
  }));
}
