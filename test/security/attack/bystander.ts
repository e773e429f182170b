// Starts and controls the process of the honest client (bystander.mjs).

import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import type { CallMetadata, ConnectOptions } from "#rpc";

export interface Phase {
  readonly requests: number;
  /** Milliseconds. */
  readonly p50: number;
  readonly p99: number;
  readonly max: number;
  /** The distinct texts of failed requests. */
  readonly errors: readonly string[];
}

export class Bystander {
  private readonly child: ChildProcess;

  constructor(options: ConnectOptions, metadata: CallMetadata) {
    const json = JSON.stringify({ options, metadata });
    this.child = fork(join(import.meta.dirname, "bystander.mjs"), [json], { execArgv: [] });
  }

  /** The figures since the last call. */
  phase(): Promise<Phase> {
    return new Promise((resolve, reject) => {
      const onExit = (code: number | null): void => reject(new Error(`the bystander has ended with ${code}`));
      this.child.once("exit", onExit);
      this.child.once("message", (figures) => {
        this.child.off("exit", onExit);
        resolve(figures as Phase);
      });
      this.child.send("phase");
    });
  }

  stop(): void {
    this.child.disconnect();
  }
}
