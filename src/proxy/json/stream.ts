// A streaming call through the JSON gateway. The messages in the request body are passed to the method as
// they arrive, and each response is written as a line of the form {"result": ...}. Both directions have
// backpressure. Invalid input half-closes the call, just as the end of the body does. As in etcd, a watch
// then continues, and its client gets no error.
//
// A watch response holds a whole revision, however large. As one string it could exceed V8's limits on strings
// and on the heap, so a large message is converted into buffers, one chunk per turn.

import type { ServerResponse } from "node:http";
import type { DescMethod } from "@bufbuild/protobuf";
import { copyBytes, isAlone, WireReader } from "#base";
import type { CallStatus, ClientCall, ClientObserver, ServerConnection } from "#rpc";
import { errorJson, httpStatusOf } from "./errors.js";
import { JSON_BYTES_PER_MS } from "./json-body.js";
import { CHUNK_CHARS, JsonPrinter, messageToJson } from "./json-writer.js";

/** Some clients parse each HTTP chunk as one message, so a line is split only beyond this size. */
const WRITE_BYTES_MAX = 512 * 1024 * 1024;

export class GatewayStream implements ClientObserver {
  private call: ClientCall | undefined;
  private status: CallStatus | undefined;
  /** The large message that is being converted, and the messages behind it. */
  private readonly waiting: Uint8Array[] = [];
  /** Resumes the sender that is waiting for the call to drain. */
  private resume: (() => void) | undefined;

  /** @param link its `replyBytes` count the memory of a conversion as the connection's output */
  constructor(
    private readonly method: DescMethod,
    private readonly response: ServerResponse,
    private readonly link: { readonly served: ServerConnection; replyBytes: number },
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
    this.begin(200, { "Grpc-Metadata-Content-Type": "application/grpc" });
    if (this.waiting.length === 0 && message.length <= CHUNK_CHARS)
      return this.write(`{"result":${messageToJson(this.method.output, message)}}\n`);
    this.call?.hold();
    this.link.replyBytes += message.length;
    // A large message was assembled in a buffer of its own, so it needs no copy.
    if (this.waiting.push(isAlone(message) ? message : copyBytes(message)) === 1) void this.writeWaiting();
  }

  onEnd(status: CallStatus): void {
    this.status = status;
    this.onDrain();
    if (this.waiting.length === 0) this.end(status);
  }

  private end(status: CallStatus): void {
    if (status.code !== 0) {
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
      await this.writeInTurns(this.waiting[0]);
      this.link.replyBytes -= this.waiting.shift()!.length;
    }
    if (this.status === undefined) this.release();
    else this.end(this.status);
  }

  private async writeInTurns(message: Uint8Array): Promise<void> {
    const { link, response } = this;
    const { served } = link;
    const printer = new JsonPrinter(this.method.output, new WireReader(message), message.length);
    const parts = [Buffer.from('{"result":')];
    let bytes = 0;
    while (!printer.isDone && !response.destroyed) {
      const part = Buffer.from(printer.print(CHUNK_CHARS) + (printer.isDone ? "}\n" : ""));
      parts.push(part);
      bytes += part.length;
      link.replyBytes += part.length;
      await served.group.dispatcher.turnFor(served.account, part.length / JSON_BYTES_PER_MS);
      if (response.destroyed || (!printer.isDone && bytes < WRITE_BYTES_MAX)) continue;
      this.write(Buffer.concat(parts.splice(0)));
      link.replyBytes -= bytes;
      bytes = 0;
    }
    link.replyBytes -= bytes;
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
