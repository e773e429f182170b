// Calls the application's callbacks from background tasks. No caller is there to catch an exception, and a
// bug in a logging callback must not stop a worker, a view or a registration.

import { errorText } from "#base";
import { warnOnce } from "../warn-once.js";

/** Wraps a callback so that an exception or a rejected promise becomes a process warning. */
export function guarded<Args extends unknown[]>(
  name: string,
  callback: ((...args: Args) => unknown) | undefined,
): (...args: Args) => void {
  const call = async (args: Args): Promise<unknown> => callback?.(...args);
  return (...args) =>
    void call(args).catch((error) =>
      warnOnce("ETCD_CALLBACK_FAILED", `${name} threw: ${describeThrown(error)}`),
    );
}

/**
 * The message of anything that JavaScript can throw, including values that cannot be converted to a string.
 */
export function describeThrown(thrown: unknown): string {
  try {
    return errorText(thrown);
  } catch {
    return `a thrown ${typeof thrown} that cannot be converted to a string`;
  }
}
