// Reads the system's configuration. Other operating systems and minimal containers lack some of it, so as in Go,
// a file or directory that is missing or unreadable is no error.

import { errorCode } from "#base";

export function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (errorCode(error) === undefined) throw error;
    return undefined;
  }
}
