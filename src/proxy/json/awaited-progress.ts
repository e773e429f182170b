// Lets a browser learn that its watches have caught up. A member ignores a progress request during a replay, and a
// browser cannot add to a request after it has begun to read the response. So if a watch has the header
// Await-Progress, the gateway sends progress requests after the body, until the member responds to one.

import { fromBinary } from "@bufbuild/protobuf";
import { BACKGROUND_CLOCK, sleep } from "#base";
import { messageBytes, rpcpb } from "#proto";

export const AWAIT_PROGRESS_HEADER = "await-progress";

const REPEAT_MS = 100;
/** A progress response has only a header and a watch ID, so a longer message need not be decoded. */
const RESPONSE_BYTES_MAX = 100;
const WHOLE_STREAM = -1n;

export class AwaitedProgress {
  private isAnswered = false;

  onMessage(message: Uint8Array): void {
    if (this.isAnswered || message.length > RESPONSE_BYTES_MAX) return;
    const { watchId, created, canceled } = fromBinary(rpcpb.WatchResponseSchema, message);
    this.isAnswered = watchId === WHOLE_STREAM && !created && !canceled;
  }

  /** Yields the client's messages, and then the progress requests. The caller stops when the call has ended. */
  async *after(messages: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    yield* messages;
    while (!this.isAnswered) {
      yield messageBytes(rpcpb.WatchRequestSchema, { requestUnion: { case: "progressRequest", value: {} } });
      await sleep(BACKGROUND_CLOCK, REPEAT_MS);
    }
  }
}
