// Plays the other end of an HTTP/2 connection frame by frame, and describes the frames that come back as lines
// of text. It uses no kernel socket, so each `send` arrives as exactly one chunk, and with a manual clock the
// result never depends on timing.

import type { Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { onTestFinished } from "vitest";
import { turns } from "#testing";
import type { RpcServer } from "../grpc/server.js";
import { HpackDecoder } from "../http2/hpack-decoder.js";
import { errorName, Flag, FRAME_HEADER_BYTES, FrameType, PREFACE } from "../http2/protocol.js";

/** Longer DATA is described by its size. */
const SHOWN_BYTES = 200;
export const EMPTY_SETTINGS = Buffer.of(0, 0, 0, FrameType.Settings, 0, 0, 0, 0, 0);

export class ScriptedPeer {
  /** The socket for the connection under test. */
  readonly socket: Socket;
  /** The latest value of each setting that the other end has announced. */
  readonly settings: Record<number, number> = {};
  private readonly output: Buffer[] = [];
  private isReading = true;
  /** Accepts the write that waits while the peer is not reading. */
  private acceptWrite: (() => void) | undefined = undefined;
  private readonly decoder = new HpackDecoder();

  /** @param properties what the socket reports, such as `remoteAddress` */
  constructor(properties: object = {}) {
    const socket = new Duplex({
      read: () => {},
      write: (chunk: Buffer, _encoding, done) => {
        this.acceptWrite = () => {
          this.acceptWrite = undefined;
          this.output.push(Buffer.from(chunk));
          done();
        };
        if (this.isReading) this.acceptWrite();
      },
    });
    this.socket = Object.assign(socket, { setNoDelay: () => socket }, properties) as unknown as Socket;
    onTestFinished(async () => {
      socket.destroy();
      // The open calls are cancelled now, and not during the next test.
      await turns();
    });
  }

  /** Connects to the server as a client, and exchanges SETTINGS. */
  async connect(server: RpcServer, http?: HttpServer): Promise<this> {
    server.accept(this.socket, undefined, http);
    await this.send(PREFACE, EMPTY_SETTINGS);
    return this;
  }

  /** Sends the frames, if there are any, and returns all that have come back since the last call. */
  async send(...frames: Buffer[]): Promise<string[]> {
    if (frames.length > 0) this.socket.push(Buffer.concat(frames));
    await turns();
    let rest = Buffer.concat(this.output.splice(0));
    if (rest.subarray(0, PREFACE.length).equals(PREFACE)) rest = rest.subarray(PREFACE.length);
    const lines: string[] = [];
    while (rest.length > 0) {
      const end = FRAME_HEADER_BYTES + rest.readUIntBE(0, 3);
      lines.push(
        this.describe(rest[3], rest[4], rest.readUInt32BE(5), rest.subarray(FRAME_HEADER_BYTES, end)),
      );
      rest = rest.subarray(end);
    }
    return lines;
  }

  /** From now on the output piles up in the socket, as when the kernel's buffers are full. */
  stopReading(): void {
    this.isReading = false;
  }

  readOneWrite(): void {
    this.acceptWrite?.();
  }

  startReading(): void {
    this.isReading = true;
    this.readOneWrite();
  }

  private describe(type: number, flags: number, id: number, payload: Buffer): string {
    const end = (flags & Flag.EndStream) === 0 ? "" : " END";
    const ack = (flags & Flag.Ack) === 0 ? "" : " ACK";
    switch (type) {
      case FrameType.Data: {
        const text = payload.toString("latin1").replace(/[^ -~]/g, ".");
        return `DATA ${id} [${payload.length > SHOWN_BYTES ? `${payload.length} bytes` : text}]${end}`;
      }
      case FrameType.Headers: {
        const { fields } = this.decoder.decode(payload, 0, payload.length)!;
        return `HEADERS ${id} [${fields.map(({ name, value }) => `${name}=${value}`).join(" ")}]${end}`;
      }
      case FrameType.RstStream:
        return `RST_STREAM ${id} ${errorName(payload.readUInt32BE(0))}`;
      case FrameType.Settings:
        for (let at = 0; at < payload.length; at += 6)
          this.settings[payload.readUInt16BE(at)] = payload.readUInt32BE(at + 2);
        return `SETTINGS${ack}`;
      case FrameType.Ping:
        return `PING${ack} [${payload}]`;
      case FrameType.Goaway:
        return `GOAWAY ${payload.readUInt32BE(0)} ${errorName(payload.readUInt32BE(4))} [${payload.subarray(8)}]`;
      case FrameType.WindowUpdate:
        return `WINDOW_UPDATE ${id} ${payload.readUInt32BE(0)}`;
      default:
        return `frame of type ${type}`;
    }
  }
}
