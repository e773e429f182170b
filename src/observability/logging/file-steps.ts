// Lets one piece of code do file I/O either synchronously or on the thread pool. A running member must not
// block on a log file, but a process that is starting or exiting cannot wait for a promise. Such code is a
// generator that yields its system calls, as in `const fd = yield* call("open", path, "r")`.

import fs from "node:fs";
import { BACKGROUND_CLOCK, errorCode, sleep } from "#base";

/** The backoff after EAGAIN, which occurs if the output is non-blocking and its reader is slow. */
export const RETRY_MS = 5;

/** The functions of node:fs that can be called. Each has a variant with a callback, and one named `...Sync`. */
interface Calls {
  open(path: string, flags: number, mode?: number): number;
  close(fd: number): void;
  read(fd: number, into: Uint8Array, at: number, length: number, position: number): number;
  write(fd: number, bytes: Uint8Array, at: number): number;
  stat(path: string): fs.Stats;
  fstat(fd: number): fs.Stats;
  fchmod(fd: number, mode: number): void;
  fchown(fd: number, uid: number, gid: number): void;
  ftruncate(fd: number, bytes: number): void;
  fdatasync(fd: number): void;
  mkdir(path: string, mode: number): void;
  rename(from: string, to: string): void;
}

export type Steps<T = void> = Generator<{ readonly name: keyof Calls; readonly args: unknown[] }, T, unknown>;

const functions = fs as unknown as Readonly<Record<string, (...args: unknown[]) => unknown>>;

export function* call<Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
): Steps<ReturnType<Calls[Name]>> {
  return (yield { name, args }) as ReturnType<Calls[Name]>;
}

/** Returns undefined if `steps` fail with one of the expected error codes. */
export function* unless<T>(expected: readonly string[], steps: Steps<T>): Steps<T | undefined> {
  try {
    return yield* steps;
  } catch (error) {
    if (!expected.includes(errorCode(error) ?? "")) throw error;
    return undefined;
  }
}

export function runSync<T>(steps: Steps<T>): T {
  let step = steps.next();
  while (step.done !== true) {
    let result: unknown;
    try {
      result = functions[`${step.value.name}Sync`](...step.value.args);
    } catch (error) {
      step = steps.throw(error);
      continue;
    }
    step = steps.next(result);
  }
  return step.value;
}

/** Unlike `runSync`, it waits until a pipe that is full accepts a write. */
export async function runAsync<T>(steps: Steps<T>): Promise<T> {
  let step = steps.next();
  while (step.done !== true) {
    const { name, args } = step.value;
    const [error, result] = await new Promise<unknown[]>((resolve) =>
      functions[name](...args, (...outcome: unknown[]) => resolve(outcome)),
    );
    if (name === "write" && errorCode(error) === "EAGAIN") await sleep(BACKGROUND_CLOCK, RETRY_MS);
    else step = error ? steps.throw(error) : steps.next(result);
  }
  return step.value;
}
