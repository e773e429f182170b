// The etcdtspb.Timeline service, which etcd does not have. It gives clients this member's timeline, with
// which they convert between times and revisions, and the history to which those revisions belong. The
// marks contain no keys, and every response header reveals the revision anyway, so any user may read them.

import { messageBytes, timelinepb } from "#proto";
import type { MemberHistory } from "../history/member-history.js";
import type { Timeline } from "../timeline.js";
import { decodeMessage, type UnaryCall } from "./call.js";
import type { Responder } from "./responder.js";

export class TimelineService {
  constructor(
    private readonly timeline: Timeline,
    private readonly history: Pick<MemberHistory, "current">,
    private readonly responder: Responder,
  ) {}

  /**
   * The read is linearizable, because a partitioned member would report an old revision for a recent time.
   */
  marks(call: UnaryCall, message: Uint8Array): void {
    this.responder.read(call, decodeMessage(timelinepb.MarksRequestSchema, message), () => {
      this.timeline.mark();
      const marks = this.timeline
        .marksAfter(-1)
        .filter(({ revision }, i, all) => revision !== all[i - 1]?.revision)
        .map(({ revision, timeMs }) => ({ revision: BigInt(revision), timeMs: BigInt(timeMs) }));
      const { current } = this.history;
      const historyIds = current === null ? [] : [current.id, ...current.ancestors];
      this.responder.respond(call, messageBytes(timelinepb.MarksResponseSchema, { marks, historyIds }));
    });
  }
}
