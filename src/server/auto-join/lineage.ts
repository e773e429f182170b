// How the data of two members is related. Equal cluster IDs do not prove that it is the same data: a restore,
// --force-new-cluster, and another bootstrap with the same list and token all reuse the ID. The history
// (../history) tells these apart. An older release reports none, so for it the cluster ID has to suffice.

import { conflictOf } from "../history/decide.js";
import { type HistoryRecord, parseRecord } from "../history/record.js";
import type { Reader } from "../json.js";

export interface Lineage {
  readonly clusterId: bigint;
  /** What the data directory knows about its history. */
  readonly claim: HistoryRecord | null;
}

export const claim: Reader<HistoryRecord | null> = (value) =>
  parseRecord(JSON.stringify(value ?? null)) ?? null;

/** Returns true unless the two provably have different data. */
export function isKin(a: Lineage, b: Lineage): boolean {
  if (a.clusterId !== b.clusterId) return false;
  return a.claim === null || b.claim === null || conflictOf(a.claim, b.claim) === undefined;
}

/** Returns true if the two provably have the same data. */
export function isSameHistory(a: Lineage, b: Lineage): boolean {
  const id = a.claim?.history?.id;
  return a.clusterId === b.clusterId && id !== undefined && id === b.claim?.history?.id;
}

/** Returns true if an operator has made `later` from the data of `earlier`, by a restore or by force. */
export function descendsFrom(later: Lineage, earlier: Lineage): boolean {
  const id = earlier.claim?.history?.id;
  return id !== undefined && later.claim?.history?.ancestors.includes(id) === true;
}
