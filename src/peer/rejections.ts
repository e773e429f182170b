// Maps errors to the HTTP status and message that represent them between members, and back. Both directions
// use one table, so the server and the client cannot disagree.

import {
  ErrClusterIDMismatch,
  ErrCompacted,
  ErrFutureRev,
  ErrLearnerNotReady,
  ErrLeaseNotFound,
  ErrMemberNotFound,
  ErrMemberNotLearner,
  ErrNotLeader,
  ErrTimeoutWaitAppliedIndex,
  type RpcError,
} from "#proto";
import { type Reply, textReply } from "./reply.js";

interface Rejection {
  readonly error: RpcError;
  readonly status: number;
  readonly text: string;
}

const REJECTIONS: readonly Rejection[] = [
  { error: ErrLeaseNotFound, status: 404, text: "lease not found" },
  { error: ErrNotLeader, status: 400, text: "not a primary lessor" },
  {
    error: ErrTimeoutWaitAppliedIndex,
    status: 408,
    text: "waiting for node to catch up its applied index has timed out",
  },
  { error: ErrMemberNotFound, status: 404, text: "membership: ID not found" },
  { error: ErrMemberNotLearner, status: 412, text: "membership: can only promote a learner member" },
  { error: ErrLearnerNotReady, status: 412, text: ErrLearnerNotReady.message },
  { error: ErrFutureRev, status: 400, text: "mvcc: required revision is a future revision" },
  { error: ErrCompacted, status: 400, text: "mvcc: required revision has been compacted" },
  { error: ErrClusterIDMismatch, status: 412, text: "cluster ID mismatch" },
];

/** Returns the response with which an error is sent to a peer. */
export function rejectionFor(error: RpcError): Reply {
  const known = REJECTIONS.find((row) => row.error === error);
  return known === undefined ? textReply(500, error.message) : textReply(known.status, known.text);
}

/** Returns the error that a response represents, or undefined if it is not in the table. */
export function errorFrom(status: number, text: string): RpcError | undefined {
  return REJECTIONS.find((row) => row.status === status && row.text === text)?.error;
}
