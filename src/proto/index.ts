// The proto module defines the messages on the wire and on disk: the protobuf schemas (schema/), the types
// generated from them (gen/), hand-written codecs for the messages on the hot path, and the errors that
// clients see.

export type * from "./backend.js";
export * from "./canonical.js";
export * from "./conf-state-json.js";
export * from "./entry-outcome.js";
export * from "./errors.js";
export * from "./generated.js";
export * from "./health.js";
export * from "./kv.js";
export * from "./kv-messages.js";
export { messageBytes } from "./message-bytes.js";
export * from "./nested.js";
export { LogOperation, Operation } from "./operations.js";
export * from "./raft.js";
export * from "./raft-request.js";
export * from "./range-guards.js";
export * from "./reversed-ranges.js";
export * from "./standby.js";
export * from "./status.js";
export { withoutMisreadFields, withValidStrings } from "./strict.js";
export * from "./txn-encoder.js";
export * from "./version.js";
