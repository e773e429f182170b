// The context that every etcdctl command receives: its arguments and flags, the output streams, a printer,
// and clients that are closed when the command ends. The environment and the output format are checked only
// when a command first needs a client or a printer, so errors in the arguments are reported first, as in
// etcd.

import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import { badArgs, ExitCode, ExitError } from "#base";
import {
  type Caller,
  type CallOptions,
  type Client,
  type ClientConfig,
  createCaller,
  type UnaryMethod,
} from "#client";
import type { CommandBody, Invocation } from "../command/command.js";
import {
  applyEnvironment,
  CONFLICT_TEXT,
  envName,
  type FlagValues,
  formatValue,
  UNRECOGNIZED_TEXT,
} from "../flags/index.js";
import { type Output, type Printer, printerFor, type Streams, unsupported } from "../print/index.js";
import { connectionOf, logLine } from "./connection.js";
import { opened } from "./failure.js";
import { GLOBAL_FLAGS } from "./global-flags.js";
import type { Host } from "./host.js";

const ENV_PREFIX = "ETCDCTL";
/** These variables belong to no flag. `watch` reads them itself. */
export const WATCH_KEY = "ETCDCTL_WATCH_KEY";
export const WATCH_RANGE_END = "ETCDCTL_WATCH_RANGE_END";

/** The implementation of an etcdctl command. Its name and summary are in commands/index.ts. */
export type CtlCommand = CommandBody<Context>;

export class Context {
  readonly args: readonly string[];
  readonly flags: FlagValues;
  private readonly resources: { close(): void }[] = [];
  private connecting: Promise<ClientConfig> | undefined;
  private printing: Promise<Printer> | undefined;
  private isEnvironmentRead = false;

  constructor(
    readonly host: Host,
    invocation: Invocation,
  ) {
    this.args = invocation.args;
    this.flags = invocation.flags;
  }

  get streams(): Streams {
    return this.host.streams;
  }

  /**
   * Returns the arguments, of which there must be exactly `count`.
   * @param rejection the error message otherwise
   */
  exactly(count: number, rejection: string): readonly string[] {
    if (this.args.length !== count) throw badArgs(rejection);
    return this.args;
  }

  /** Returns the only argument, or fails with the message `rejection`. */
  only(rejection: string): string {
    return this.exactly(1, rejection)[0];
  }

  printer(): Promise<Printer> {
    this.readEnvironment();
    this.printing ??= printerFor(this.flags.text("write-out"));
    return this.printing;
  }

  /**
   * Whether the output format is "simple". This is reliable only after a client or a printer has been
   * created.
   */
  get isSimple(): boolean {
    return this.flags.text("write-out") === "simple";
  }

  /**
   * Whether to print JSON, for commands that support only the formats "simple" and "json".
   * @throws ExitError if another format was requested
   */
  async wantsJson(): Promise<boolean> {
    await this.printer(); // The environment may set the format.
    const format = this.flags.text("write-out");
    if (format !== "simple" && format !== "json") throw unsupported(format);
    return format === "json";
  }

  /**
   * Prints a result now, for commands that have several. A slow reader applies backpressure to the command.
   */
  async print(output: Output): Promise<void> {
    await (await this.printer())(output, this.streams, this.flags.bool("hex"));
    await this.streams.drained?.();
  }

  /** Returns the client configuration that the global flags describe. */
  connection(): Promise<ClientConfig> {
    this.connecting ??= this.prepare();
    return this.connecting;
  }

  /** Returns the endpoints from the flags, the environment or DNS. */
  async endpoints(): Promise<readonly string[]> {
    return (await this.connection()).endpoints;
  }

  /**
   * Opens a client of `endpoints`, by default all of them. It is closed when the command ends.
   * @param overrides options that replace those of the global flags
   */
  async client(endpoints?: readonly string[], overrides: Partial<ClientConfig> = {}): Promise<Client> {
    const connection = { ...(await this.connection()), ...overrides };
    const { openClient } = await import("./open-client.js");
    return this.closeAtEnd(await openClient({ ...connection, endpoints: endpoints ?? connection.endpoints }));
  }

  /**
   * Opens a `Caller`, which loads faster than a client but uses encoded messages. It is closed when the
   * command ends.
   */
  async caller(): Promise<Caller> {
    const connection = await this.connection();
    return this.closeAtEnd(await opened(() => createCaller(connection), connection));
  }

  /** Makes a call with --command-timeout as its deadline. */
  call<I extends DescMessage, O extends DescMessage>(
    client: Client,
    method: UnaryMethod<I, O>,
    request: MessageInitShape<I> | Uint8Array,
  ): Promise<MessageShape<O>> {
    return client.call(method, request, this.timeout);
  }

  get timeout(): CallOptions {
    return { timeoutMs: this.flags.ms("command-timeout") };
  }

  closeAtEnd<T extends { close(): void }>(resource: T): T {
    this.resources.push(resource);
    return resource;
  }

  close(): void {
    for (const resource of this.resources) resource.close();
  }

  private async prepare(): Promise<ClientConfig> {
    this.readEnvironment();
    const connection = await connectionOf(this.flags, this.host);
    await this.printer(); // An unknown output format must fail the command before its first call.
    return connection;
  }

  private readEnvironment(): void {
    if (this.isEnvironmentRead) return;
    this.isEnvironmentRead = true;
    // Only global flags are read from the environment. ETCDCTL_PREFIX, for example, may belong to the calling
    // script.
    const options = { flags: GLOBAL_FLAGS, known: [WATCH_KEY, WATCH_RANGE_END] };
    const report = applyEnvironment(this.flags, ENV_PREFIX, this.host.env, options);
    for (const variable of report.unrecognized) {
      this.streams.err(logLine("warn", UNRECOGNIZED_TEXT, { "environment-variable": variable }));
    }
    if (report.conflict !== undefined) {
      this.streams.err(logLine("fatal", CONFLICT_TEXT, { "environment-variable": report.conflict }));
      throw new ExitError(ExitCode.Error);
    }
    if (this.flags.bool("debug")) this.dumpFlags();
  }

  private dumpFlags(): void {
    for (const flag of GLOBAL_FLAGS.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      this.streams.err(`${envName(ENV_PREFIX, flag)}=${formatValue(flag, this.flags.value(flag.name))}\n`);
    }
  }
}
