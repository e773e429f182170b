// A client that reads a large response without keeping it, so that fifty of them fit into one process. It
// opens its windows as wide as HTTP/2 allows and counts bytes.

import type { Socket } from "node:net";
import {
  call,
  DATA,
  END_STREAM,
  HEADERS,
  PREFACE,
  settings,
  settingsAck,
  windowUpdate,
} from "../../compatibility/http2/raw-client.js";

const INITIAL_WINDOW_SIZE = 4;
const WINDOW_MAX = 0x7fffffff;
const FRAME_HEADER_BYTES = 9;

/**
 * Makes one unary call. @param socket a new connection @returns the bytes of its answer, without gRPC's
 * prefix
 */
export function countAnswer(socket: Socket, path: string, message: Buffer): Promise<number> {
  const windows = windowUpdate(0, WINDOW_MAX - 65_535);
  socket.write(Buffer.concat([PREFACE, settings([INITIAL_WINDOW_SIZE, WINDOW_MAX]), windows, settingsAck]));
  socket.write(call(1, message, path));
  return new Promise((resolve, reject) => {
    const counter = new FrameCounter((bytes) => {
      socket.destroy();
      resolve(bytes - 5);
    });
    socket.on("data", (chunk: Buffer) => counter.add(chunk));
    socket.on("error", reject);
    socket.on("close", () => reject(new Error(`cut after ${counter.dataBytes} bytes`)));
  });
}

class FrameCounter {
  dataBytes = 0;
  private readonly header = Buffer.alloc(FRAME_HEADER_BYTES);
  private headerBytes = 0;
  private payloadLeft = 0;

  /** @param onEnd called when the stream has ended */
  constructor(private readonly onEnd: (dataBytes: number) => void) {}

  add(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      if (this.payloadLeft > 0) {
        const skipped = Math.min(this.payloadLeft, chunk.length - at);
        this.payloadLeft -= skipped;
        at += skipped;
      } else {
        this.header[this.headerBytes++] = chunk[at++];
        if (this.headerBytes === FRAME_HEADER_BYTES) this.onFrame();
      }
    }
  }

  private onFrame(): void {
    const { header } = this;
    this.headerBytes = 0;
    this.payloadLeft = header.readUIntBE(0, 3);
    if (header[3] === DATA) this.dataBytes += this.payloadLeft;
    if (header[3] === HEADERS && (header[4] & END_STREAM) !== 0) this.onEnd(this.dataBytes);
  }
}
