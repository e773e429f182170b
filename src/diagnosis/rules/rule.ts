// Defines the type of a rule of `etcdctl doctor`: a pure function from the state of the cluster to the
// occurrences of one fault. The other files in this directory implement the rules.

import type { CauseName, ParamsOf, Severity } from "../causes.js";
import type { MemberFacts } from "../facts.js";
import type { Situation } from "../situation.js";

/** One occurrence of a fault. */
export interface Match<Params> {
  /** The values for the fault's texts. */
  readonly params: Params;
  /** The member that has the fault; undefined if it is the whole cluster's. */
  readonly member?: MemberFacts | undefined;
  /** Other members that are involved, such as the far end of a broken link. */
  readonly others?: readonly MemberFacts[];
  /** Overrides the fault's default severity. */
  readonly severity?: Severity | undefined;
  /** When the fault began, in Unix milliseconds, if that is known. */
  readonly sinceMs?: number | undefined;
}

export type Rule<Params> = (situation: Situation) => readonly Match<Params>[];

/** Rules by alert name. Each must supply the parameters that the texts of that name take. */
export type Rules = { readonly [Name in CauseName]?: Rule<ParamsOf<Name>> };

/**
 * Builds a rule that checks each responding member separately. `check` returns undefined for a healthy one.
 */
export function perMember<Params>(
  check: (member: MemberFacts, situation: Situation) => Omit<Match<Params>, "member"> | undefined,
): Rule<Params> {
  return (situation) =>
    situation.responding.flatMap((member) => {
      const match = check(member, situation);
      return match === undefined ? [] : [{ ...match, member }];
    });
}
