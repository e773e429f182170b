// The bridge between our replacement for the npm package etcd3 and our own client. It executes calls by
// service and method name, as etcd3's low-level clients make them, and converts their options, messages and
// errors.

import type { DescMessage } from "@bufbuild/protobuf";
import { hideProperties } from "#base";
import { type CallOptions, Client, type ConnectionStatus, type UnaryMethod } from "#client";
import { ClientClosedError, ClientRuntimeError, castGrpcError, GRPCDeadlineExceededError } from "./errors.js";
import { type Plain, toMessage, toPlain } from "./messages.js";
import {
  type CallContext,
  callOptions,
  clientConfig,
  type GrpcCallOptions,
  type IOptions,
} from "./options.js";
import { type Methods, type ServiceName, Services, type Streams } from "./types.js";

/** The result of a call with a streamed response. */
export interface IResponseStream<T> {
  /**
   * Adds a listener for each response (`data`), for the end of the stream (`end`), or for its failure
   * (`error`).
   */
  on(event: "data", listener: (item: T) => void): this;
  on(event: "end", listener: () => void): this;
  on(event: "error", listener: (error: Error) => void): this;
}
/** The sending half of a call with streamed requests. */
export interface IRequestStream<T> {
  /** Sends one request. */
  write(item: T): void;
  /** Signals that no more requests follow. */
  end(): void;
  /** Cancels the call. */
  cancel(): void;
}
export interface IDuplexStream<T, R> extends IRequestStream<T>, IResponseStream<R> {}

/**
 * Anything that can execute calls: a client, a software transaction that buffers them, or a mock. The type
 * parameter exists only for compatibility.
 */
export interface ICallable<_Resource = unknown> {
  /** Executes one unary call of an etcd service, and returns its response. */
  exec<T>(service: ServiceName, method: string, params: unknown, options?: GrpcCallOptions): Promise<T>;
}

/** `isOutage` is true if the last reachable endpoint has just been lost. */
type StatusListener = (status: ConnectionStatus, isOutage: boolean) => void;

export class Calls implements ICallable {
  readonly client: Client;
  private mocked: Partial<ICallable> | undefined;
  private closed = false;
  private following: Promise<void> | undefined;
  private readonly listeners = new Set<StatusListener>();
  private readonly reachable = new Set<string>();
  private login: Promise<void> | undefined;

  constructor(private readonly options: IOptions) {
    this.client = new Client(clientConfig(options));
    hideProperties(this, "options");
  }

  mock(callable: Partial<ICallable> | undefined): void {
    this.mocked = callable;
  }

  async exec<T>(
    service: ServiceName,
    method: string,
    params: unknown,
    options?: GrpcCallOptions,
  ): Promise<T> {
    if (this.mocked?.exec !== undefined) return this.mocked.exec(service, method, params, options);
    if (this.closed) throw new ClientClosedError(service);
    const call = () => this.call(service, method, params, options);
    const policy = this.options.faultHandling?.global;
    return (await (policy === undefined ? call() : policy.execute(call))) as T;
  }

  private async call(service: ServiceName, method: string, params: unknown, options?: GrpcCallOptions) {
    const { [method]: desc } = Services[service].method as unknown as Record<
      string,
      UnaryMethod<DescMessage, DescMessage>
    >;
    if ((desc.methodKind as string) !== "unary")
      throw new ClientRuntimeError(`${service}.${method} is a stream: use watch() or lease() of the client`);
    const settings = this.settingsOf({ service, method, isStream: false, params } as CallContext, options);
    try {
      await this.loggedIn();
      const request = toMessage(desc.input, (params ?? {}) as Plain);
      return toPlain(desc.output, await this.client.call(desc, request, settings));
    } catch (error) {
      throw castGrpcError(error as Error);
    }
  }

  /** The client normally logs in on its own. An explicit login is needed only to apply `auth.callOptions`. */
  private async loggedIn(): Promise<void> {
    const { auth } = this.options;
    if (auth?.callOptions === undefined) return;
    const params = { name: auth.username, password: auth.password };
    const context = { service: "Auth", method: "authenticate", isStream: false, params } as const;
    this.login ??= this.client.logIn(withinDeadline(callOptions(undefined, auth.callOptions, context)));
    await this.login.catch((error: unknown) => {
      this.login = undefined;
      throw error;
    });
  }

  settingsOf(context: CallContext, options: GrpcCallOptions | undefined): CallOptions {
    const settings = callOptions(options, this.options.defaultCallOptions, context);
    // The caller's metadata would replace the auth token.
    if (this.options.auth !== undefined) settings.metadata = undefined;
    return withinDeadline(settings);
  }

  /** Calls `listener` when an endpoint connects or disconnects. Returns a function that unsubscribes it. */
  onStatus(listener: StatusListener): () => void {
    this.listeners.add(listener);
    // Subscribe lazily, because a client that makes no calls should not connect.
    this.following ??= this.followStatus();
    return () => this.listeners.delete(listener);
  }

  private async followStatus(): Promise<void> {
    for await (const status of this.client.status()) {
      const isLost = status.type === "disconnected" && this.reachable.delete(status.endpoint);
      if (status.type === "connected") this.reachable.add(status.endpoint);
      for (const listener of this.listeners) listener(status, isLost && this.reachable.size === 0);
    }
  }

  close(): void {
    this.closed = true;
    this.client.close();
  }
}

/** Throws GRPCDeadlineExceededError if the deadline has already passed. */
function withinDeadline(settings: CallOptions): CallOptions {
  if (settings.timeoutMs === undefined || settings.timeoutMs > 0) return settings;
  throw new GRPCDeadlineExceededError("4 DEADLINE_EXCEEDED: the deadline has passed");
}

/** A unary method. The request may be omitted if it has no fields. */
type Method<Types> = Types extends [infer Request, infer Response]
  ? (request?: Request | Plain | GrpcCallOptions, options?: GrpcCallOptions) => Promise<Response>
  : never;
type Stream<Types> = Types extends [infer Request, infer Response]
  ? (options?: GrpcCallOptions) => Promise<IDuplexStream<Request, Response>>
  : never;
/** The methods of a service, under etcd3's names. */
type ServiceClient<Service extends ServiceName> = {
  [Name in keyof Methods[Service]]: Method<Methods[Service][Name]>;
} & {
  /** Streaming methods are not supported here. They throw a ClientRuntimeError that names the alternative. */
  [Name in Exclude<keyof Streams[Service], "snapshot">]: Stream<Streams[Service][Name]>;
};

/** Creates the low-level client class for a service, as in `new KVClient(calls).range(request)`. */
export function serviceClient<Service extends ServiceName>(
  service: Service,
): new (
  calls: ICallable,
) => ServiceClient<Service> {
  class LowLevelClient {
    constructor(calls: ICallable) {
      for (const { localName, input } of Services[service].methods) {
        if (localName in this) continue;
        // A method whose request has no fields accepts the options as its only argument.
        const call: (...args: unknown[]) => Promise<unknown> = (...args) => {
          const [params, options] = input.fields.length === 0 && args.length < 2 ? [{}, args[0]] : args;
          return calls.exec(service, localName, params, options as GrpcCallOptions);
        };
        Object.defineProperty(this, localName, { value: call });
      }
    }
  }
  return LowLevelClient as unknown as new (
    calls: ICallable,
  ) => ServiceClient<Service>;
}
