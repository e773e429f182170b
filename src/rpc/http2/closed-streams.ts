// Remembers how the recent streams of an HTTP/2 connection were closed, because that decides how late frames
// are handled (RFC 9113 §5.1). After we reset a stream, frames for it may still be in flight and are ignored.
// After the other end has finished or reset it, they are protocol errors.
//
// The last 64 streams that closed normally are remembered. For resets the history grows to 4,096, because a
// member that steps down resets all of its streams at once.

export const CLOSED_UNKNOWN = 0;
/** Both sides sent END_STREAM. */
export const CLOSED_ENDED = 1;
/** The peer reset the stream. */
export const CLOSED_BY_PEER = 2;
/** We reset the stream. Frames that still arrive were sent before the peer learned of it. */
export const CLOSED_BY_US = 3;

const FIRST_SLOTS = 64;
const RESET_SLOTS_MAX = 4_096;

/** The most recent stream IDs of one kind, in a ring buffer that doubles up to a limit. */
interface RecentIds {
  ids: Int32Array;
  next: number;
}

export class ClosedStreams {
  /** Indexed by the CLOSED_ constants. */
  private readonly recent: (RecentIds | undefined)[] = [];

  note(streamId: number, how: number): void {
    this.recent[how] ??= { ids: new Int32Array(FIRST_SLOTS), next: 0 };
    const recent = this.recent[how];
    const { ids, next } = recent;
    if (next === ids.length) {
      const isFull = how === CLOSED_ENDED || ids.length === RESET_SLOTS_MAX;
      if (isFull) recent.next = 0;
      else {
        recent.ids = new Int32Array(ids.length * 2);
        recent.ids.set(ids);
      }
    }
    recent.ids[recent.next++] = streamId;
  }

  recall(streamId: number): number {
    const known = [CLOSED_BY_US, CLOSED_BY_PEER, CLOSED_ENDED];
    return known.find((how) => this.recent[how]?.ids.includes(streamId)) ?? CLOSED_UNKNOWN;
  }
}
