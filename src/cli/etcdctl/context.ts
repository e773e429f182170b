// What etcdctl hands to a command: arguments and flags, the streams, a printer and clients. The environment and the output format
// are checked when a command first needs a client or a printer. So errors in the arguments come first, as in etcd.

import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf";
import {
  type Caller,
  type CallOptions,
  type Client,
  type ClientConfig,
  createCaller,
  type UnaryMethod,
} from "#client";
import { badArgs, type CommandBody, ExitCode, ExitError, type Invocation } from "../command/command.js";
import {
  applyEnvironment,
  CONFLICT_TEXT,
  envName,
  type FlagValues,
  formatValue,
  UNRECOGNIZED_TEXT,
} from "../flags/index.js";
import { type Output, type Printer, printerFor, type Streams } from "../print/index.js";
import { unsupported } from "../print/unsupported.js";
import { connectionOf, logLine } from "./connection.js";
import { opened } from "./failure.js";
import { GLOBAL_FLAGS } from "./global-flags.js";
import type { Host } from "./host.js";

const ENV_PREFIX = "ETCDCTL";
/** Read by `watch` itself. */
export const WATCH_KEY = "ETCDCTL_WATCH_KEY";
export const WATCH_RANGE_END = "ETCDCTL_WATCH_RANGE_END";

/** A command of etcdctl, without what its list of commands says. */
export type CtlCommand = CommandBody<Context>;

export class Context {
  readonly args: readonly string[];
  readonly flags: FlagValues;
  private readonly clients: { close(): void }[] = [];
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

  /** The arguments of a command that takes so many. @param refusal what is said when there are more, or fewer */
  exactly(count: number, refusal: string): readonly string[] {
    if (this.args.length !== count) throw badArgs(refusal);
    return this.args;
  }

  /** The argument of a command that takes one. */
  only(refusal: string): string {
    return this.exactly(1, refusal)[0];
  }

  printer(): Promise<Printer> {
    this.printing ??= this.choosePrinter();
    return this.printing;
  }

  /** Whether answers are printed for people. True or false only once there is a client or a printer. */
  get isSimple(): boolean {
    return this.flags.text("write-out") === "simple";
  }

  /** Whether to write JSON in place of text, for answers without other forms. @throws ExitError when another one is wanted */
  async wantsJson(): Promise<boolean> {
    await this.printer(); // the environment may name the format
    const format = this.flags.text("write-out");
    if (format !== "simple" && format !== "json") throw unsupported(format);
    return format === "json";
  }

  /** Prints an answer now, for commands that give more than one. A slow reader slows the command down. */
  async print(output: Output): Promise<void> {
    (await this.printer())(output, this.streams);
    await this.streams.drained?.();
  }

  /** How the global flags say to connect. */
  connection(): Promise<ClientConfig> {
    this.connecting ??= this.prepare();
    return this.connecting;
  }

  /** The endpoints that the flags, the environment or the DNS name. */
  async endpoints(): Promise<readonly string[]> {
    return (await this.connection()).endpoints;
  }

  /** A client of all endpoints, or of `endpoints`. It is closed when the command ends.
   *  @param overrides of what the global flags say */
  async client(endpoints?: readonly string[], overrides: Partial<ClientConfig> = {}): Promise<Client> {
    const connection = { ...(await this.connection()), ...overrides };
    const { openClient } = await import("./open-client.js");
    const client = await openClient({ ...connection, endpoints: endpoints ?? connection.endpoints });
    this.clients.push(client);
    return client;
  }

  /** A caller of all endpoints, which makes calls in bytes. It is closed when the command ends. */
  async caller(): Promise<Caller> {
    const connection = await this.connection();
    const caller = await opened(() => createCaller(connection), connection);
    this.clients.push(caller);
    return caller;
  }

  /** A call under the command timeout. */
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

  close(): void {
    for (const client of this.clients) client.close();
  }

  private async prepare(): Promise<ClientConfig> {
    this.readEnvironment();
    const connection = await connectionOf(this.flags, this.host);
    await this.printer(); // a format that does not exist ends the command before its first call
    return connection;
  }

  private async choosePrinter(): Promise<Printer> {
    this.readEnvironment();
    const printer = await printerFor(this.flags.text("write-out"), this.flags.bool("hex"));
    return printer ?? Promise.reject(new ExitError(ExitCode.BadFeature, "unsupported output format"));
  }

  private readEnvironment(): void {
    if (this.isEnvironmentRead) return;
    this.isEnvironmentRead = true;
    // A flag of one command has no variable: ETCDCTL_PREFIX may be a variable of the script that calls `get --prefix`.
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
