// A streaming call through the JSON gateway. The messages in the request body are passed to the method as
// they arrive, and each response is written as a line of the form {"result": ...}. Both directions have
// backpressure. Invalid input half-closes the call, just as the end of the body does. As in etcd, a watch
// then continues, and its client gets no error.

import type { ServerResponse } from "node:http";
import type { DescMethod } from "@bufbuild/protobuf";
import type { CallStatus, ClientCall, ClientObserver } from "#rpc";
import { errorJson, httpStatusOf } from "./errors.js";
import { messageToJson } from "./json-writer.js";

export class GatewayStream implements ClientObserver {
  private call: ClientCall | undefined;
  private isOver = false;
  /** Resumes the sender that is waiting for the call to drain. */
  private resume: (() => void) | undefined;

  constructor(
    private readonly method: DescMethod,
    private readonly response: ServerResponse,
  ) {}

  /** Sends the client's messages. `messages` ends at the end of the body, or at the first invalid input. */
  async run(call: ClientCall, messages: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<void> {
    this.call = call;
    this.response.on("drain", () => call.release());
    for await (const message of messages) {
      if (!call.send(message) && !this.isOver) {
        await new Promise<void>((resolve) => {
          this.resume = resolve;
        });
      }
      if (this.isOver) return;
    }
    call.end();
  }

  onMessage(message: Uint8Array): void {
    this.begin(200, { "Grpc-Metadata-Content-Type": "application/grpc" });
    this.write(`{"result":${messageToJson(this.method.output, message)}}\n`);
  }

  onEnd(status: CallStatus): void {
    this.isOver = true;
    this.onDrain();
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

  private write(line: string): void {
    if (!this.response.write(line)) this.call?.hold();
  }
}
