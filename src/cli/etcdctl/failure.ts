// Maps client errors to etcdctl's exit codes. Scripts depend on those codes, and etcd uses different ones for
// a failed connection or login than for a failed call.

import { ExitCode, ExitError, orExit } from "#base";
import { type ClientConfig, EtcdError } from "#client";

/** Turns a failed call into an exit with `code`. `text` builds the message from the error's. */
export async function exitOnFailure<T>(
  code: number,
  call: Promise<T>,
  text: (message: string) => string = (message) => message,
): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    throw new ExitError(code, text(error.text), error);
  }
}

/**
 * Creates a client or a caller, and logs in if there is a user. A wrong password therefore exits as a failed
 * connection, not as a failed call.
 * @throws ExitError
 */
export async function opened<
  T extends { logIn(options: { timeoutMs: number }): Promise<void>; close(): void },
>(open: () => T, { dialTimeoutMs: timeoutMs = 0 }: ClientConfig): Promise<T> {
  const client = await orExit(ExitCode.BadConnection, async () => open());
  try {
    await exitOnFailure(ExitCode.BadConnection, client.logIn({ timeoutMs }));
    return client;
  } catch (error) {
    client.close();
    throw error;
  }
}
