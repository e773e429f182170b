// One run of the `etcd` command, with its output and its exit. Every start of a `ProcessMember` is such a run.
// Tests create one themselves only if the command line is their subject, as with `--version` or a proxy.

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ioThreadsFault, ioThreadsSwitch, runsOwnLauncher, withIoThreadsGate } from "./io-threads.js";
import { ownBin, referenceBin } from "./programs.js";

/** The message that a server logs once it serves clients. */
const READY = "ready to serve client requests";
/** This limit only ends a start or a stop that hangs. */
const TIMEOUT_MS = 100_000;
const OUTPUT_KEPT_CHARS = 2 ** 24;

/** `process` is etcd-ts, and `reference` is the Go etcd. */
export type TargetName = "reference" | "process";

export interface ProcessOptions {
  /**
   * The executable and the arguments that precede the flags, for a released version, a modified build or a
   * wrapper such as `prlimit`. The default is `etcdCommand("process")`.
   */
  readonly command?: readonly string[];
  /** Whether the command runs this checkout, so that IO_THREADS applies. It does if it names `bin/etcd`. */
  readonly isOwn?: boolean;
  /** Variables that are added to the environment of this process. */
  readonly env?: NodeJS.ProcessEnv;
  /** Appends the output to this file, so that a benchmark need not read it. `ready` cannot be used then. */
  readonly logFile?: string;
}

export interface LogLine {
  readonly level: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

export interface End {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export function etcdCommand(target: TargetName): string[] {
  if (target === "reference") return [join(referenceBin(), "etcd")];
  const launcher = join(ownBin(), "etcd");
  if (!existsSync(launcher)) throw new Error(`${launcher} is not there; build first: npm run build`);
  return [process.execPath, launcher];
}

export class EtcdProcess {
  readonly child: ChildProcess;
  /** Resolves when the process has exited, and all of its output has been read. */
  readonly ended: Promise<End>;
  stderr = "";
  stdout = "";
  /** The value of the gate IOThreads, if IO_THREADS has set it. */
  readonly #hasIoThreads: boolean | undefined;
  readonly #logFile: string | undefined;

  constructor(args: readonly string[], options: ProcessOptions = {}) {
    const command = options.command ?? etcdCommand("process");
    const [program, ...before] = command;
    const given = { args, env: { ...process.env, ...options.env } };
    const isOn = (options.isOwn ?? runsOwnLauncher(command)) ? ioThreadsSwitch() : undefined;
    const gated = isOn === undefined ? undefined : withIoThreadsGate(given, isOn);
    const { args: flags, env } = gated ?? given;
    this.#hasIoThreads = gated && isOn;
    this.#logFile = options.logFile;
    const output = options.logFile === undefined ? "pipe" : openSync(options.logFile, "a");
    this.child = spawn(program, [...before, ...flags], { stdio: ["ignore", output, output], env });
    if (output !== "pipe") closeSync(output);
    for (const name of ["stdout", "stderr"] as const) {
      this.child[name]?.setEncoding("utf8").on("data", (text: string) => {
        this[name] += text;
        if (this[name].length > 2 * OUTPUT_KEPT_CHARS) this[name] = this[name].slice(-OUTPUT_KEPT_CHARS);
      });
    }
    // If the program cannot be executed, `close` follows the error.
    this.child.on("error", (error) => {
      this.stderr += `${error.message}\n`;
    });
    this.ended = new Promise((resolve) => {
      this.child.once("close", (code, signal) => resolve({ code, signal }));
    });
  }

  get hasEnded(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  get lines(): LogLine[] {
    return this.stderr
      .split("\n")
      .filter((line) => line.startsWith("{") && line.endsWith("}"))
      .map((line) => JSON.parse(line) as LogLine);
  }

  get messages(): string[] {
    return this.lines.map((line) => line.msg);
  }

  /** The one line that says why the process ended; throws when there is none or more than one. */
  get fatalLine(): LogLine {
    const fatal = this.lines.filter((line) => line.level === "fatal");
    if (fatal.length !== 1) throw new Error(`${fatal.length} fatal lines in:\n${this.stderr}`);
    return fatal[0];
  }

  /** Why a member that is ready does not run as IO_THREADS asks, or undefined if it does. */
  get ioThreadsFault(): string | undefined {
    if (this.#hasIoThreads === undefined) return undefined;
    const log = this.#logFile === undefined ? this.stderr : readFileSync(this.#logFile, "utf8");
    return ioThreadsFault(log, this.#hasIoThreads);
  }

  /** Waits until the member serves clients. Rejects with the end of its log if it exits or hangs instead. */
  ready(): Promise<this> {
    return new Promise((resolve, reject) => {
      const finish = (failure?: string): void => {
        clearTimeout(timer);
        this.child.stderr?.off("data", check);
        if (failure === undefined) resolve(this);
        else reject(new Error(`etcd ${failure}\n${this.stderr.slice(-4000)}`));
      };
      const check = (): void => {
        if (this.stderr.includes(READY)) finish(this.ioThreadsFault);
      };
      const timer = setTimeout(() => {
        this.child.kill("SIGKILL");
        finish(`was not ready within ${TIMEOUT_MS} ms`);
      }, TIMEOUT_MS);
      this.child.stderr?.on("data", check);
      void this.ended.then(({ code, signal }) => finish(`ended with ${signal ?? code} before it was ready`));
      check();
    });
  }

  /** Sends the signal and waits for the exit. A process that does not exit in time is killed. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<End> {
    if (!this.hasEnded) this.child.kill(signal);
    const timer = setTimeout(() => this.child.kill("SIGKILL"), TIMEOUT_MS);
    return this.ended.finally(() => clearTimeout(timer));
  }
}
