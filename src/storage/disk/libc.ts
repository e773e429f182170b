// Calls the functions of Linux's C library that Node does not expose, through `node:ffi`. Bun and Deno lack
// that module, and Node's permission model denies it without --allow-ffi, so each caller has a way to do
// without. docs/development/node-internals.md lists them.

import { once } from "node:events";
import type * as Ffi from "node:ffi";
import { constants } from "node:os";
import { runInThisContext } from "node:vm";
import { Worker } from "node:worker_threads";

/** The types are those of glibc and musl on 64-bit CPUs. Only glibc has mallopt and malloc_trim. */
const SIGNATURES = {
  __errno_location: { arguments: [], return: "pointer" },
  fallocate: { arguments: ["int32", "int32", "int64", "int64"], return: "int32" },
  fcntl: { arguments: ["int32", "int32", "int32"], return: "int32" },
  flock: { arguments: ["int32", "int32"], return: "int32" },
  malloc_trim: { arguments: ["uint64"], return: "int32" },
  mallopt: { arguments: ["int32", "int32"], return: "int32" },
  mlock: { arguments: ["int64", "uint64"], return: "int32" },
  mmap: { arguments: ["int64", "uint64", "int32", "int32", "int32", "int64"], return: "int64" },
  munmap: { arguments: ["int64", "uint64"], return: "int32" },
  prctl: { arguments: ["int32", "uint64", "uint64", "uint64", "uint64"], return: "int32" },
  sendto: { arguments: ["int32", "pointer", "uint64", "int32", "pointer", "uint32"], return: "int64" },
  socket: { arguments: ["int32", "int32", "int32"], return: "int32" },
  waitpid: { arguments: ["int32", "uint64", "int32"], return: "int32" },
} as const;

type Name = keyof typeof SIGNATURES;
type Native<N extends Name> = Ffi.CallbackFunctionFromSignature<(typeof SIGNATURES)[N]>;

/**
 * Calls a function on this thread.
 * @throws Error with the name of errno as its `code` if the function returns -1, and with the code ENOSYS if it
 *   cannot be called here
 */
export function callLibc<N extends Name>(name: N, ...args: Parameters<Native<N>>): ReturnType<Native<N>> {
  const { call, errno } = find(name);
  const result = call(...args);
  if (result !== -1 && result !== -1n) return result as ReturnType<Native<N>>;
  // `util.getSystemErrorName` lacks some names, such as ECHILD.
  const number = errno();
  const code = Object.entries(constants.errno).find(([, one]) => one === number)?.[0] ?? `errno ${number}`;
  throw Object.assign(new Error(`${name}: ${code}`), { code });
}

/** Whether the function can be called here. */
export function hasLibc(name: Name): boolean {
  try {
    return process.platform === "linux" && find(name) !== undefined;
  } catch {
    return false;
  }
}

/** The script is a string, so that it also runs where an application has bundled this package. */
const THREAD = `const { parentPort, workerData: { name, signature, args } } = process.getBuiltinModule("worker_threads");
parentPort.postMessage(new (process.getBuiltinModule("node:ffi").DynamicLibrary)(null).getFunction(name, signature)(...args));`;

/**
 * Calls a function that may block on a new thread, because `node:ffi` has no asynchronous calls. That takes about
 * 20 ms of CPU time and 7 MiB. It rejects if the function cannot be called, and does not read errno.
 */
export async function callLibcInThread<N extends Name>(
  name: N,
  ...args: Parameters<Native<N>>
): Promise<ReturnType<Native<N>>> {
  const workerData = { name, signature: SIGNATURES[name], args };
  const thread = new Worker(THREAD, { eval: true, execArgv: ["--no-warnings"], workerData });
  return (await once(thread, "message"))[0];
}

/** All calls are rare, so nothing is cached. */
function find(name: Name): { call: Ffi.CallbackFunction; errno: () => number } {
  try {
    const ffi = loadQuietly();
    if (ffi === undefined) throw new Error("this runtime lacks node:ffi");
    const library = new ffi.DynamicLibrary(null);
    // The address is looked up before the call, because the lookup may change errno.
    const address = library.getFunction("__errno_location", SIGNATURES.__errno_location)();
    return { call: library.getFunction(name, SIGNATURES[name]), errno: () => ffi.getInt32(address) };
  } catch (cause) {
    const message = `${name} cannot be called: ${(cause as Error).message}`;
    throw Object.assign(new Error(message, { cause }), { code: "ENOSYS" });
  }
}

/** Node warns that the module is experimental, which neither an operator nor an application can act on. */
function loadQuietly(): typeof Ffi | undefined {
  // Under jest, the global `process` is a copy, which Node itself does not use.
  const real: NodeJS.Process = runInThisContext("process");
  const { emitWarning } = real;
  real.emitWarning = () => {};
  try {
    return real.getBuiltinModule("node:ffi");
  } finally {
    real.emitWarning = emitWarning;
  }
}
