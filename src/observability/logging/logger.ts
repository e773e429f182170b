// Logs in the shape of etcd's: one JSON object a line with level, ts, caller, msg and the fields, so that what operators
// have built around etcd's logs (alerts, parsers, tools that wait for a message) goes on working. Values that JSON has no form for:
//
//   bigint      member, cluster and lease ids, as etcd prints ids: lower-case hex
//   Error       its message
//   bytes       printable ASCII, the rest as \xNN
//
// Differences: msg comes after the fields (JSON gives order no meaning), times carry milliseconds, always in UTC. systemd's journal takes
// lines from standard error.

import { readFileSync } from "node:fs";
import { errorStack, errorText, type Logger, type LogLevel, printable } from "#base";
import type { EtcdConfig, LogFormat } from "#config";
import { type AsyncLogSink, BackgroundSink } from "./background-sink.js";
import { JOURNAL, LogFile, type LogSink, parseRotation, type Rotation } from "./log-file.js";
import { StandardOutput } from "./standard-output.js";

/** Characters of one value. Clients choose some of them, and a line of a megabyte holds up the whole member while it is written. */
const VALUE_CHARS_MAX = 4096;

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error", "fatal"];

type Fields = Readonly<Record<string, unknown>>;

/** The member's logger: the port of all modules, and `fatal` for the owner of the process. */
export class ZapShapedLogger implements Logger {
  constructor(
    private level: LogLevel,
    private readonly format: LogFormat,
    private sink: LogSink,
    /** The outputs behind `sink`, if they can be written asynchronously. */
    private readonly outputs: readonly AsyncLogSink[] = [],
  ) {}

  /**
   * From now on, a stalled output no longer blocks the event loop (background-sink.ts). To be called once.
   * @returns a function that writes the queued lines synchronously, which must run when the process exits
   */
  static writeInBackground(logger: ZapShapedLogger): () => void {
    const onDropped = (lines: number): void =>
      logger.warn("dropped log lines, because an output had stalled", { lines });
    const sinks = logger.outputs.map((output) => new BackgroundSink(output, onDropped));
    if (sinks.length > 0) logger.sink = allOf(sinks);
    return () => {
      for (const sink of sinks) sink.flush();
    };
  }

  setLevel(level: LogLevel): void {
    this.level = level;
  }

  reopen(): void {
    this.sink.reopen?.();
  }

  close(): void {
    this.sink.close?.();
  }

  isEnabled(level: LogLevel): boolean {
    return LEVELS.indexOf(level) >= LEVELS.indexOf(this.level);
  }

  debug(message: string, fields?: Fields): void {
    this.write("debug", message, fields);
  }

  info(message: string, fields?: Fields): void {
    this.write("info", message, fields);
  }

  warn(message: string, fields?: Fields): void {
    this.write("warn", message, fields);
  }

  error(message: string, fields?: Fields): void {
    this.write("error", message, fields);
  }

  /** Says why the process is about to end. Does not end it. */
  fatal(message: string, fields?: Fields): void {
    this.write("fatal", message, fields);
  }

  private write(level: LogLevel, msg: string, fields: Fields = {}): void {
    if (!this.isEnabled(level)) return;
    const ts = new Date().toISOString();
    const from = caller();
    const shown = renderedFields(fields);
    let text = JSON.stringify({ level, ts, caller: from, ...shown, msg });
    if (this.format === "console") {
      const json = spacedJson(shown);
      text = [ts, level, from, msg, ...(json === "{}" ? [] : [json])].join("\t");
    }
    this.sink.write(`${text}\n`);
  }
}

/** On one line, with a space behind each colon and comma: tools look for the fields in this form. */
function spacedJson(value: object): string {
  // Only the layout has line feeds, as those in texts are escaped.
  const lines = JSON.stringify(value, undefined, 1);
  return lines.replace(/,\n */g, ", ").replace(/\n */g, "");
}

/**
 * The logger that `config` asks for: level, format, and every output at once.
 * @param onReaderGone called when standard output or error is a pipe without a reader
 * @throws Error when a log file cannot be opened
 */
export function createLogger(
  config: Pick<EtcdConfig, "logLevel" | "logFormat" | "logOutputs"> &
    Partial<Pick<EtcdConfig, "enableLogRotation" | "logRotation">>,
  onReaderGone?: () => void,
): ZapShapedLogger {
  const paths = new Set(
    config.logOutputs.map((output) => (output === "default" || output === JOURNAL ? "stderr" : output)),
  );
  const rotation = config.enableLogRotation ? parseRotation(config.logRotation ?? "{}") : undefined;
  const sinks = [...paths].map((path) => openOutput(path, rotation, onReaderGone));
  return new ZapShapedLogger(config.logLevel, config.logFormat, allOf(sinks), sinks);
}

function allOf(sinks: readonly LogSink[]): LogSink {
  return {
    write(text: string): void {
      for (const sink of sinks) sink.write(text);
    },
    reopen(): void {
      for (const sink of sinks) sink.reopen?.();
    },
    close(): void {
      for (const sink of sinks) sink.close?.();
    },
  };
}

function openOutput(path: string, rotation?: Rotation, onReaderGone?: () => void): AsyncLogSink {
  if (path !== "stderr" && path !== "stdout") return new LogFile(path, rotation);
  return new StandardOutput(path === "stderr" ? 2 : 1, onReaderGone);
}

function rendered(value: unknown): unknown {
  if (typeof value === "string") return shortened(value);
  if (typeof value === "bigint") return BigInt.asUintN(64, value).toString(16);
  if (errorStack(value) !== undefined) return shortened(errorText(value));
  if (value instanceof Uint8Array) return shortened(printable(value));
  if (Array.isArray(value)) return value.map(rendered);
  if (value instanceof Map) return rendered(Object.fromEntries(value));
  if (typeof value === "object" && value !== null) return renderedFields(value);
  return value;
}

function renderedFields(fields: object): Fields {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, rendered(value)]));
}

function shortened(text: string): string {
  if (text.length <= VALUE_CHARS_MAX) return text;
  return `${text.slice(0, VALUE_CHARS_MAX)}... (${text.length} characters)`;
}

/** The code that called the logger. */
function caller(): string {
  const limit = Error.stackTraceLimit;
  // caller(), write(), the logger's method, the frame that is wanted, and one more if that is the log for floods.
  Error.stackTraceLimit = 5;
  const frames = (new Error().stack ?? "").split("\n").slice(4);
  Error.stackTraceLimit = limit;
  return callerOf(frames.find((frame) => !frame.includes("LimitedLog")) ?? "");
}

/** Per file of the bundle (scripts/bundle.mjs) the lines at which its modules begin, with their paths. */
type BundledModules = Readonly<Record<string, readonly (readonly [line: number, path: string])[]>>;

let bundled: BundledModules | undefined;

/** Two path elements and the line from a frame of a stack; without the line for code in the bundle, where it would be another. */
function callerOf(frame: string): string {
  const found = /([^/\\(]+[/\\][^/\\]+):(\d+):\d+\)?$/.exec(frame);
  if (found === null) return "";
  const [, name, line] = found;
  return name.startsWith("bundle/") ? moduleAt(name, Number(line)) : `${name}:${line}`;
}

/** Code that was compiled before the package was moved has its old path in the stack, so the table is looked for beside this module. */
function moduleAt(name: string, line: number): string {
  bundled ??= JSON.parse(
    readFileSync(new URL("../../bundle/etcd.json", import.meta.url), "utf8"),
  ) as BundledModules;
  const path = bundled[name.slice("bundle/".length)]?.findLast(([begin]) => begin <= line)?.[1];
  return path?.split("/").slice(-2).join("/") ?? name;
}
