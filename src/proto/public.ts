// The public entry point `etcd-ts/proto`. It exports the proto module, but replaces the exports that have
// changed with versions that are compatible with earlier releases.

import { Operation as OPERATIONS } from "./operations.js";

export * from "./index.js";

type Fields = {
  readonly [Name in keyof typeof OPERATIONS]: (typeof OPERATIONS)[Name]["field"];
};

/** The field numbers of the operations in a log entry. */
export const Operation = {
  None: 0,
  ...(Object.fromEntries(Object.entries(OPERATIONS).map(([name, { field }]) => [name, field])) as Fields),
  V2Request: -1,
} as const;

/** @deprecated Now `DatabaseSnapshot` and `SnapshotTransfer`. */
export type {
  DatabaseSnapshot as DatabaseImage,
  SnapshotTransfer as DbImage,
  SnapshotTransfer as ImageTransfer,
} from "./raft.js";
