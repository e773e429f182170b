// The sending end of a long-lived HTTP stream of Raft messages to another member. The peer opens it with a
// GET, and the response never ends. Messages are buffered, and each `flush` sends them in a single socket
// write, as one HTTP chunk:
//
//   8 hex digits of length | CRLF | frames | CRLF
//
// The write happens inside `flush` instead of at the end of the event-loop iteration, so that a leader's
// entries are on the network while it fsyncs its own WAL.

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
  /** The buffer of an earlier, completed write, retained for reuse. */
  private spare: WireWriter | undefined;

  /**
   * @param socket the socket of a response whose header has been sent with `Transfer-Encoding: chunked`
   * @param silenceMs the stream is closed if the peer reads nothing for this long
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

  /**
   * Buffers a message for the next `flush`. Returns false if it was dropped because the peer is too far
   * behind.
   */
  write(message: RaftMessage): boolean {
    if (this.socket.writableLength > STREAM_BACKLOG_BYTES_MAX) return false;
    this.framer.write(this.out, message);
    return true;
  }

  writeLinkHeartbeat(): void {
    // A socket timeout resets its timer twice per write, so enable it only while there is a backlog.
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
    // The socket owns the buffer until the callback, which with TLS never runs in the same event-loop
    // iteration.
    socket.write(out.view(), () => {
      out.length = CHUNK_HEAD_BYTES;
      if (out.buf.length <= STREAM_BUFFER_BYTES_KEPT) this.spare = out;
    });
  }

  /** Finishes the response, which the peer sees as a clean end of the stream. */
  end(): void {
    // Heartbeats no longer monitor this socket, so it needs a timeout of its own.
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
