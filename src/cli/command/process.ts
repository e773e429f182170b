// Connects a command-line tool to its process: the arguments and environment with their original bytes,
// standard output and error, and the exit.
//
// A pipe buffers only about 64 KB, so the process exits only after all output has been written, however slow
// the reader is. If the reader has gone, as in `etcdctl get ... | head`, it exits silently with the exit code
// of SIGPIPE.

import { fstatSync, readFileSync, write, writeSync } from "node:fs";
import { isatty } from "node:tty";
import { ExitCode, errorCode, errorStack, errorText, nodeVersionProblem, rawText, utf8 } from "#base";
import type { Streams } from "../print/output.js";

export const SIGPIPE_CODE = 141;

/**
 * Returns the command-line arguments with their original bytes (base/raw-text.ts). Node replaces invalid UTF-8
 * with U+FFFD, which would silently change a key or a path.
 */
export function rawArguments(): string[] {
  const args = process.argv.slice(2);
  if (!args.some((arg) => arg.includes("\ufffd")) || process.platform !== "linux") return args;
  const words = readFileSync("/proc/self/cmdline", "latin1").split("\0").slice(0, -1);
  return words.slice(-args.length).map((word) => rawText(Buffer.from(word, "latin1")));
}

/** Returns the environment with its original bytes, for the same reason. */
export function rawEnvironment(): NodeJS.ProcessEnv {
  const env = { ...process.env };
  const isGarbled = (name: string): boolean => env[name]?.includes("\ufffd") === true;
  if (!Object.keys(env).some(isGarbled) || process.platform !== "linux") return env;
  for (const line of readFileSync("/proc/self/environ", "latin1").split("\0")) {
    const at = line.indexOf("=");
    const name = line.slice(0, at);
    if (isGarbled(name)) env[name] = rawText(Buffer.from(line.slice(at + 1), "latin1"));
  }
  return env;
}

/**
 * The pending writes to pipes and terminals. They are serialized, so that stdout and stderr stay in order.
 */
let pendingWrites: Promise<void> = Promise.resolve();

/**
 * Standard output or standard error. Node's own streams would make a pipe non-blocking for every process that
 * shares it, and their writes would then fail when it is full. So writes that may block go through the thread
 * pool instead.
 */
class Output {
  private isStream: boolean | undefined;

  constructor(private readonly fd: 1 | 2) {}

  write(data: string | Uint8Array): void {
    const bytes = typeof data === "string" ? utf8(data) : data;
    this.isStream ??= isStream(this.fd);
    if (this.isStream) pendingWrites = pendingWrites.then(() => this.toStream(bytes));
    else this.toFile(bytes);
  }

  private async toStream(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) at += await this.writeSome(bytes, at);
  }

  /** Resolves with the number of bytes written. */
  private writeSome(bytes: Uint8Array, from: number): Promise<number> {
    return new Promise((resolve) => {
      write(this.fd, bytes, from, (error, count) => {
        if (error === null) resolve(count);
        else if (errorCode(error) === "EAGAIN") setTimeout(resolve, RETRY_MS, 0);
        else this.fail(error);
      });
    });
  }

  /** Handles short writes on a full disk, which Node's own streams would treat as complete. */
  private toFile(bytes: Uint8Array): void {
    try {
      for (let at = 0; at < bytes.length;) at += writeSync(this.fd, bytes, at);
    } catch (error) {
      this.fail(error);
    }
  }

  private fail(error: unknown): never {
    if (errorCode(error) === "EPIPE") process.exit(SIGPIPE_CODE);
    if (this.fd === 1) stderr.toFile(utf8(`Error: the output is incomplete: ${errorText(error)}\n`));
    process.exit(ExitCode.IO);
  }
}

/** The backoff after EAGAIN, which occurs if another process has made the pipe non-blocking. */
const RETRY_MS = 5;

function isStream(fd: number): boolean {
  // Windows cannot examine every handle, and the thread pool can write to any of them.
  if (process.platform === "win32") return true;
  const stats = fstatSync(fd);
  return stats.isFIFO() || stats.isSocket() || isatty(fd);
}

const stdout = new Output(1);
const stderr = new Output(2);

export const PROCESS_STREAMS: Streams = {
  out: (data) => stdout.write(data),
  err: (text) => stderr.write(text),
  drained: () => pendingWrites,
};

/** Exits once all output has been written. */
export async function exit(code: number): Promise<never> {
  await pendingWrites;
  process.exit(code);
}

/**
 * Stops a server whose log pipe has lost its reader. It shuts down as on SIGTERM, and exits as on SIGPIPE.
 */
export function stopWithoutReader(): void {
  if (!process.emit("SIGTERM", "SIGPIPE")) process.exit(SIGPIPE_CODE);
}

/**
 * Ignores SIGHUP unless the process uses a terminal. This is needed because Node undoes the effect of
 * `nohup`.
 */
export function outliveTerminal(): void {
  if (![0, 1, 2].some((fd) => isatty(fd))) process.on("SIGHUP", () => {});
}

/** Exits if this Node is too old. */
export function requireSupportedNode(): void {
  const problem = nodeVersionProblem();
  if (problem === undefined) return;
  writeSync(2, `Error: ${problem}\n`);
  process.exit(ExitCode.Error);
}

/** Runs a tool, and exits with the code that `run` returns. */
export async function runToExit(run: (streams: Streams) => Promise<number>): Promise<never> {
  requireSupportedNode();
  outliveTerminal();
  // Node's warnings are meant for developers, and some concern variables that these tools do not use.
  process.removeAllListeners("warning");
  try {
    return await exit(await run(PROCESS_STREAMS));
  } catch (error) {
    stderr.write(`Error: ${errorStack(error) ?? errorText(error)}\n`);
    return exit(ExitCode.Error);
  }
}
