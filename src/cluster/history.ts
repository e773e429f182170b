// The identity of a cluster's data. The cluster ID cannot serve as one: it is derived from the peer URLs and
// the token, so it stays the same when a cluster starts again on empty disks or from a backup. A history ID
// is random, and a new one begins whenever the log does not simply continue. server/history/DESIGN.md
// explains how the members agree on it.

export const HISTORY_CAUSES = ["bootstrap", "restore", "force-new-cluster", "upgrade"] as const;

/** How many ancestors a history records. Older ones count as unrelated. */
export const ANCESTORS_MAX = 64;

export interface History {
  /** 16 random hexadecimal digits. */
  readonly id: string;
  /** The histories whose data this one began with, the parent first. */
  readonly ancestors: readonly string[];
  /** "upgrade" means that the data already existed when it got its ID. `etcdutl recover` counts as a force. */
  readonly cause: (typeof HISTORY_CAUSES)[number];
  readonly createdMs: number;
  /** After a recovery, the last entry that this history is known to share with its parent. */
  readonly parentIndex?: number | undefined;
}

/** Returns the `ancestors` of a history that begins with the data of `parent`. */
export function ancestorsAfter(parent: History | null): readonly string[] {
  return parent === null ? [] : [parent.id, ...parent.ancestors].slice(0, ANCESTORS_MAX);
}
