// Loads the optional package koffi, a foreign function interface. It is used to call functions of the C
// library that Node does not expose, such as flock and mlock.

import { createRequire } from "node:module";

/** The part of koffi's API that is used. */
export interface Koffi {
  load(library: null): { func(declaration: string): (...args: number[]) => number };
  /** The errno of the last call. */
  errno(): number;
}

/** @throws Error if the package is not installed, or has no binary for this system */
export function loadKoffi(): Koffi {
  return createRequire(import.meta.url)("koffi") as Koffi;
}
