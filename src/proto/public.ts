// etcd-ts/proto: the module's exports, and in place of those that have changed what earlier releases exported.

import { Operation as OPERATIONS } from "./operations.js";

export * from "./index.js";

type Fields = {
  readonly [Name in keyof typeof OPERATIONS]: (typeof OPERATIONS)[Name]["field"];
};

/** Numbers of the operations in an entry of the log. */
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
