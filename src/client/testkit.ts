// A fake transport for the client's unit tests. It simulates a cluster without a network, so that a test can
// inject any failure into a connection, a call or a stream.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { rpcpb, StatusCode } from "#proto";
import { Client } from "./client.js";
import type { ClientConfig } from "./config.js";
import {
  CallFailure,
  type CallSettings,
  type ClientStream,
  type Connection,
  type Connector,
  type StreamObserver,
  type Target,
} from "./transport.js";

export type UnaryHandler = (
  endpoint: number,
  path: string,
  settings: CallSettings,
  request: Uint8Array,
) => Uint8Array | CallFailure | Promise<Uint8Array>;

export class FakeStream implements ClientStream {
  readonly messages: Uint8Array[] = [];
  readonly metadata: Readonly<Record<string, string>>;
  paused = false;
  canceled = false;

  constructor(
    readonly port: number,
    { metadata }: CallSettings,
    readonly observer: StreamObserver,
  ) {
    this.metadata = metadata;
  }

  /** The sent messages, decoded as watch requests. */
  get sent(): rpcpb.WatchRequest[] {
    return this.messages.map((message) => fromBinary(rpcpb.WatchRequestSchema, message));
  }

  send(message: Uint8Array): void {
    this.messages.push(message);
  }

  halfClose(): void {}

  cancel(): void {
    this.canceled = true;
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }

  respond(init: Parameters<typeof create<typeof rpcpb.WatchResponseSchema>>[1]): void {
    this.observer.onMessage(toBinary(rpcpb.WatchResponseSchema, create(rpcpb.WatchResponseSchema, init)));
  }

  get creations(): rpcpb.WatchCreateRequest[] {
    return this.sent.flatMap(({ requestUnion: u }) => (u.case === "createRequest" ? [u.value] : []));
  }
}

/**
 * Endpoints are identified by port. Those in `down` refuse connections, and those in `frozen` never respond.
 */
export class FakeCluster implements Connector {
  readonly down = new Set<number>();
  readonly frozen = new Set<number>();
  readonly streams: FakeStream[] = [];
  readonly calls: string[] = [];
  readonly lost = new Map<number, () => void>();
  handler: UnaryHandler = () => new Uint8Array(0);

  connect(target: Target, { onLost }: { onLost(): void }): Promise<Connection> {
    const port = target.kind === "tcp" ? target.port : 0;
    if (this.down.has(port)) return Promise.reject(new CallFailure(StatusCode.Unavailable, "refused", true));
    this.lost.set(port, onLost);
    return Promise.resolve({
      unary: (path, request, settings) => {
        this.calls.push(`${port} ${path.replace(/.*\//, "")}`);
        if (this.frozen.has(port)) return new Promise(() => {});
        const response = this.handler(port, path, settings, request);
        return response instanceof CallFailure ? Promise.reject(response) : Promise.resolve(response);
      },
      stream: (_path, settings, observer) => {
        const stream = new FakeStream(port, settings, observer);
        this.streams.push(stream);
        return Promise.resolve(stream);
      },
      close: () => {},
    });
  }

  client(ports = [1], options: Partial<ClientConfig> = {}): Client {
    const endpoints = ports.map((port) => `127.0.0.1:${port}`);
    return new Client({ endpoints, connector: this, backoffWaitMs: 1, callTimeoutMs: 2000, ...options });
  }
}
