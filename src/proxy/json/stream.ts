// A streaming call through the JSON gateway. The messages in the request body are passed to the method as
// they arrive, and each response is written as a line of the form {"result": ...}. Both directions have
// backpressure. Invalid input half-closes the call, just as the end of the body does. As in etcd, a watch
// then continues, and its client gets no error.
//
// A watch response holds a whole revision, however large. As one string it could exceed V8's limits on strings
// and on the heap, so a large message is converted into buffers, one chunk per turn. They are written together,
// because some clients parse each HTTP chunk as one message. Only a line that does not fit into the free memory is
// written while it is converted.

import type { ServerResponse } from "node:http";
import type { DescMethod } from "@bufbuild/protobuf";
import type { FreeMemory as Claimable } from "#base";
import type { CallStatus, ClientCall, ClientObserver } from "#rpc";
import type { AwaitedProgress } from "./awaited-progress.js";
import { errorJson, httpStatusOf } from "./errors.js";
import { CHUNK_CHARS, messageToJson } from "./json-writer.js";
import { drained, LargeMessage, type ReplyLink } from "./large-message.js";

const GRPC_CONTENT = { "Grpc-Metadata-Content-Type": "application/grpc" };
/** A line up to this size needs no claim, and one beyond the second is always split. */
const UNCLAIMED_BYTES = 4 * 1024 * 1024;
const WRITE_BYTES_MAX = 512 * 1024 * 1024;

/** The part of the member's memory gauge (fairness/memory-gauge.ts) that a stream uses. */
export interface FreeMemory extends Claimable {
  afterSample(callback: () => void): void;
}

export class GatewayStream implements ClientObserver {
  private call: ClientCall | undefined;
  private status: CallStatus | undefined;
  /** The large message that is being converted, and the messages behind it. */
  private readonly waiting: LargeMessage[] = [];
  /** Resumes the sender that is waiting for the call to drain. */
  private resume: (() => void) | undefined;

  /** @param isCutOnError returns true if an error is to close the HTTP connection, and not be written as a line */
  constructor(
    private readonly method: DescMethod,
    private readonly response: ServerResponse,
    private readonly link: ReplyLink,
    private readonly memory: FreeMemory | undefined,
    private readonly isCutOnError: () => boolean,
    private readonly progress?: AwaitedProgress,
  ) {}

  /** Sends the client's messages. `messages` ends at the end of the body, or at the first invalid input. */
  async run(call: ClientCall, messages: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
    this.call = call;
    this.response.on("drain", () => this.release());
    for await (const message of messages) {
      if (!call.send(message) && this.status === undefined) {
        await new Promise<void>((resolve) => {
          this.resume = resolve;
        });
      }
      if (this.status !== undefined) return;
    }
    call.end();
  }

  onMessage(message: Uint8Array): void {
    this.progress?.onMessage(message);
    if (this.waiting.length > 0 || message.length > CHUNK_CHARS)
      return this.enqueue(message.length).add(message);
    this.begin(200, GRPC_CONTENT);
    this.write(`{"result":${messageToJson(this.method.output, message)}}\n`);
  }

  piecesOf(length: number): LargeMessage["add"] | undefined {
    return length > CHUNK_CHARS ? this.enqueue(length).add : undefined;
  }

  private enqueue(length: number): LargeMessage {
    this.begin(200, GRPC_CONTENT);
    const message = new LargeMessage(this.method.output, length, this.call!, this.link);
    if (this.waiting.push(message) === 1) void this.writeWaiting();
    return message;
  }

  onEnd(status: CallStatus): void {
    this.status = status;
    this.onDrain();
    if (this.waiting.length === 0) this.end(status);
    else this.waiting.at(-1)!.onCallEnded();
  }

  private end(status: CallStatus): void {
    if (status.code !== 0) {
      if (this.isCutOnError()) return void this.response.destroy();
      this.begin(httpStatusOf(status), {});
      this.write(`{"error":${errorJson(status)}}\n`);
    }
    this.response.end();
  }

  onDrain(): void {
    const { resume } = this;
    this.resume = undefined;
    resume?.();
  }

  private begin(httpStatus: number, headers: Readonly<Record<string, string>>): void {
    if (this.response.headersSent) return;
    this.response.writeHead(httpStatus, { "Content-Type": "application/json", ...headers });
  }

  private release(): void {
    if (this.waiting.length === 0 && !this.response.writableNeedDrain) this.call?.release();
  }

  private async writeWaiting(): Promise<void> {
    while (this.waiting.length > 0) {
      // A conversion pulls its message from the server, and the next one may follow in the same window.
      if (this.response.writableNeedDrain) await drained(this.response);
      await this.writeLine(this.waiting[0]);
      this.waiting.shift();
    }
    if (this.status === undefined) this.release();
    else this.end(this.status);
  }

  private async writeLine(message: LargeMessage): Promise<void> {
    const { link, response } = this;
    const parts: Buffer[] = [];
    let [bytes, isSplit] = [0, false];
    for await (const text of message.chunks(response)) {
      const part = Buffer.from(`${bytes === 0 ? '{"result":' : ""}${text}${message.isDone ? "}\n" : ""}`);
      parts.push(part);
      bytes += part.length;
      link.replyBytes += part.length;
      // Joining the parts copies them.
      isSplit ||= bytes > UNCLAIMED_BYTES && !(await this.isGranted(message.isDone ? bytes : part.length));
      isSplit ||= bytes > WRITE_BYTES_MAX;
      while (isSplit && parts.length > 0 && !response.destroyed) {
        link.replyBytes -= parts[0].length;
        if (!response.write(parts.shift())) await drained(response);
      }
    }
    for (const { length } of parts) link.replyBytes -= length;
    if (response.destroyed) return;
    if (!isSplit && message.isDone) this.write(Buffer.concat(parts));
    // The call has failed in the middle of the message, and its error needs a line of its own.
    else if (isSplit && !message.isDone) this.write("\n");
  }

  private async isGranted(bytes: number): Promise<boolean> {
    const { memory } = this;
    if (memory === undefined) return true;
    let result = memory.claim(bytes);
    for (; result === "unmeasured"; result = memory.claim(bytes))
      await new Promise<void>((resolve) => memory.afterSample(resolve));
    return result === "granted";
  }

  private write(line: string | Buffer): void {
    const { socket } = this.response;
    // Node 26 merges the writes of one tick into one HTTP chunk, unless the socket is corked already.
    if (socket?.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    if (!this.response.write(line)) this.call?.hold();
  }
}
