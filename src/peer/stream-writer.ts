// The end of a stream at which this member writes. The other member opened it with a GET; the answer never ends. Messages
// are gathered and leave in one write to the socket per `flush`, as one HTTP chunk:
//
//   8 hex digits of length | CRLF | frames | CRLF
//
// The write happens within `flush`, not at the end of the turn: a leader's entries travel while it syncs its own log.

import type { Socket } from "node:net";
import { utf8, WireWriter } from "#base";
import type { RaftMessage } from "#proto";
import { STREAM_BACKLOG_BYTES_MAX, STREAM_BUFFER_BYTES_KEPT } from "./limits.js";
import type { MessageFramer } from "./message-stream.js";
import type { PeerStatistics } from "./statistics.js";

const SIZE_DIGITS = 8;
const CHUNK_HEAD_BYTES = SIZE_DIGITS + 2;
const HEX_DIGITS = utf8("0123456789abcdef");
const BUFFER_BYTES = 4096;
const CR = 13;
const LF = 10;

export class StreamWriter {
  private out = emptyChunk();
  /** The buffer of an earlier write, which the socket is done with. */
  private spare: WireWriter | undefined;

  /**
   * @param socket of an answer whose head has been written, with `Transfer-Encoding: chunked`
   * @param silenceMs the stream is broken when the other side takes nothing for this long
   */
  constructor(
    private readonly socket: Socket,
    private readonly framer: MessageFramer,
    private readonly statistics: PeerStatistics,
    private readonly silenceMs: number,
  ) {
    socket.setNoDelay(true);
    socket.on("timeout", () => socket.destroy());
  }

  /** Adds a message to the next write. @returns false if it was dropped because the other side is too far behind */
  write(message: RaftMessage): boolean {
    if (this.socket.writableLength > STREAM_BACKLOG_BYTES_MAX) return false;
    this.framer.write(this.out, message);
    return true;
  }

  writeLinkHeartbeat(): void {
    // A socket moves its timer twice for each write, so it only has one while bytes wait in it.
    const { socket } = this;
    const timeout = socket.writableLength > 0 ? this.silenceMs : 0;
    if (timeout !== socket.timeout) socket.setTimeout(timeout);
    this.framer.writeLinkHeartbeat(this.out);
  }

  flush(): void {
    const { out, socket } = this;
    const size = out.length - CHUNK_HEAD_BYTES;
    if (size === 0) return;
    for (let i = 0; i < SIZE_DIGITS; i++)
      out.buf[i] = HEX_DIGITS[(size >>> (4 * (SIZE_DIGITS - 1 - i))) & 15];
    out.byte(CR);
    out.byte(LF);
    this.statistics.sentBytes += size;
    this.out = this.spare ?? emptyChunk();
    this.spare = undefined;
    // The socket keeps the buffer until it calls back, which over TLS is never within this turn.
    socket.write(out.view(), () => {
      out.length = CHUNK_HEAD_BYTES;
      if (out.buf.length <= STREAM_BUFFER_BYTES_KEPT) this.spare = out;
    });
  }

  /** Ends the answer, which the other member takes for a clean end of the stream. */
  end(): void {
    // No heartbeat looks after it any more.
    this.socket.setTimeout(this.silenceMs);
    this.socket.end("0\r\n\r\n");
  }
}

function emptyChunk(): WireWriter {
  const chunk = new WireWriter(BUFFER_BYTES);
  chunk.length = SIZE_DIGITS;
  chunk.byte(CR);
  chunk.byte(LF);
  return chunk;
}
