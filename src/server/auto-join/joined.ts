// What the start of a member with --auto-join (joiner.ts) passes on to the running member.

import type { HistoryRecord } from "../history/record.js";
import type { Address, Founder } from "./report.js";

export interface Joined {
  /** The record of the bootstrap if this data directory took part in it. */
  readonly founders: readonly Founder[];
  /** True if this start has bootstrapped the cluster. */
  readonly isNew: boolean;
  /** True if the operator has just declared the other members lost. */
  readonly isSurvivor: boolean;
  /** If this start has joined a cluster that has a history ID, the record of one of its members. */
  readonly clusterRecord: HistoryRecord | null;
  /** True if the data has another address for this member. */
  readonly hasMoved: boolean;
  /** `JoinRecord.rivals` at the start. */
  readonly rivals: readonly Address[];
  /** Makes the next start poll these addresses before it serves. A disk error is only logged. */
  readonly recordRivals: (rivals: readonly Address[]) => Promise<void>;
}
