// Loads the optional package koffi, a foreign function interface. It is used to call functions of the C
// library that Node does not expose, such as flock, fallocate and mlock.

import { requireOf } from "#base";

interface NativeFunction {
  (...args: number[]): number;
  /** Makes the call on a thread of the pool. */
  async(...args: [...number[], (error: Error | null, result: number) => void]): void;
}

/** The part of koffi's API that is used. */
export interface Koffi {
  load(library: null): { func(declaration: string): NativeFunction };
  /** The errno of the last call. */
  errno(): number;
}

/** @throws Error if the package is not installed, or has no binary for this system */
export function loadKoffi(): Koffi {
  return requireOf(import.meta.url)("koffi") as Koffi;
}
