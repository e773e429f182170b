// Gives a file its space without writing it. Node offers no such call, so the program `fallocate` does it.
//
// One shell starts that program for all files. For Node to start a process is to copy the tables of its memory and to fault on each page afterwards:
// with 300 MB in use a pause of 15 ms and 75 ms of work, which a member that writes large values would pay several times a second.

import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { resolve } from "node:path";

/** Answers each line with one character. It ends with its input, and so with this process. */
const SCRIPT =
  'while read -r bytes && IFS= read -r path; do fallocate -l "$bytes" "$path" && printf y || printf n; done';
/** The shell ends after this long without a file. */
const IDLE_MS = 600_000;
/** A `fallocate` that takes longer is given up, and the caller writes zeros instead. */
const TIMEOUT_MS = 5000;

let shell: Shell | undefined;

/** False if the system, or the file system, cannot do it. */
export function allocate(path: string, bytes: number): Promise<boolean> {
  const absolute = resolve(path);
  if (absolute.includes("\n")) return Promise.resolve(false);
  try {
    if (shell === undefined || shell.isOver) shell = new Shell();
  } catch {
    // Node throws where a process may start no other, or has no memory for it.
    return Promise.resolve(false);
  }
  return shell.ask(`${bytes}\n${absolute}\n`);
}

class Shell {
  isOver = false;
  private readonly child = spawn("sh", ["-c", SCRIPT], { cwd: "/", stdio: ["pipe", "pipe", "ignore"] });
  private readonly waiting: ((isDone: boolean) => void)[] = [];
  private readonly idle = setTimeout(() => this.end(), IDLE_MS).unref();
  /** Absent if the process had no descriptors left for them. */
  private readonly input = this.child.stdin as Socket | undefined;
  private readonly output = this.child.stdout as Socket | undefined;

  constructor() {
    const { child, input, output } = this;
    for (const source of [child, input, output]) source?.on("error", () => this.end());
    output?.on("end", () => this.end());
    output?.on("data", (answers: Buffer) => {
      for (const answer of answers.toString("latin1")) this.waiting.shift()?.(answer === "y");
      if (this.waiting.length === 0) output.unref();
    });
    // Only an answer that is due keeps the process alive.
    child.unref();
    input?.unref();
  }

  ask(lines: string): Promise<boolean> {
    this.idle.refresh();
    this.output?.ref();
    this.input?.write(lines);
    const timeout = setTimeout(() => this.end(), TIMEOUT_MS).unref();
    return new Promise<boolean>((resolve) => this.waiting.push(resolve)).finally(() => clearTimeout(timeout));
  }

  private end(): void {
    this.isOver = true;
    clearTimeout(this.idle);
    this.input?.destroy();
    this.output?.destroy();
    for (const waiter of this.waiting.splice(0)) waiter(false);
  }
}
