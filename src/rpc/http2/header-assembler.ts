// Reassembles a header block that spans a HEADERS frame and CONTINUATION frames (RFC 9113 §4.3). Most blocks
// fit into their HEADERS frame and bypass this class. No other frame may arrive while a block is incomplete,
// so one assembler per connection suffices. Its limits stop CONTINUATION floods.

import { WireWriter } from "#base";
import { BUDGETS } from "../budgets.js";

export class HeaderAssembler {
  /** The stream whose header block is incomplete, or 0. */
  streamId = 0;
  endStream = false;
  private bytes: WireWriter | undefined = undefined;
  private frames = 0;

  begin(streamId: number, endStream: boolean): void {
    this.streamId = streamId;
    this.endStream = endStream;
    this.bytes = new WireWriter();
    this.frames = -1;
  }

  /** Adds a fragment. Returns false if the block has become too long or has too many frames. */
  append(buf: Buffer, start: number, end: number): boolean {
    const bytes = this.bytes!;
    if (++this.frames > BUDGETS.continuationFrames) return false;
    if (bytes.length + (end - start) > BUDGETS.headerBlockBytes) return false;
    bytes.rawRange(buf, start, end);
    return true;
  }

  /** Completes the block. The caller owns the returned bytes. */
  finish(): Buffer {
    const { buf, length } = this.bytes!;
    this.bytes = undefined;
    this.streamId = 0;
    return buf.subarray(0, length);
  }
}
