// The context that every etcdutl command receives: its arguments and flags, the output streams, a logger, and
// a method that prints a one-row result in the selected output format.

import { statSync } from "node:fs";
import type { Logger } from "#base";
import { CommandLineError, type Path } from "../command/find.js";
import { type Flag, type FlagValues, flag } from "../flags/index.js";
import { field, printerFor, type Streams } from "../print/index.js";

export const CONFIG_FILE: Flag = flag(
  "config-file",
  "",
  "the member's systemd environment file or YAML file, which supplies what the other flags leave open",
);

export const PEER_TLS_FLAGS: readonly Flag[] = [
  flag("cacert", "", "the member's --peer-trusted-ca-file, for asking the other members"),
  flag("cert", "", "the member's --peer-cert-file"),
  flag("key", "", "the member's --peer-key-file"),
];

/** One value of a result, with its name in each output format. */
interface Column {
  readonly value: string | number;
  /** The value in the simple and table formats, if it differs. */
  readonly text?: string;
  readonly json: string;
  readonly field: string;
  readonly header: string;
}

export class Context {
  constructor(
    private readonly path: Path<Context>,
    readonly args: readonly string[],
    readonly flags: FlagValues,
    readonly streams: Streams,
  ) {}

  /** Returns the command's only argument, which is a file name. */
  file(): string {
    if (this.args.length === 1) return this.args[0];
    throw new CommandLineError(`accepts 1 arg(s), received ${this.args.length}`, this.path);
  }

  async logger(level: "info" | "warn" = "info"): Promise<Logger> {
    const { ZapShapedLogger } = await import("#observability");
    return new ZapShapedLogger(level, "console", { write: (line) => this.streams.err(line) });
  }

  /** How long to wait for a data directory that is in use. */
  get lockTimeoutMs(): number {
    return this.flags.ms("timeout");
  }

  /** Prints a result that has one row. */
  async print(...columns: readonly Column[]): Promise<undefined> {
    const printer = await printerFor(this.flags.text("write-out"));
    const cells = columns.map(({ value, text }) => text ?? String(value));
    const response = {
      kind: "custom",
      table: { header: columns.map(({ header }) => header), rows: [cells] },
      fields: columns.map((one) => field(one.field, one.value)),
      json: () => Object.fromEntries(columns.map(({ json, value }) => [json, value])),
    } as const;
    await printer(response, this.streams, false);
  }

  /** Rejects a missing file or an unknown output format before any work is done. */
  async check(path: string): Promise<void> {
    if (!path.startsWith("s3://")) statSync(path);
    await printerFor(this.flags.text("write-out"));
  }
}
