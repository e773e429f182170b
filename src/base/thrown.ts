// Extracts the message, code and stack from a thrown value, and words file system errors as Go does. It
// inspects fields instead of using `instanceof Error`, because a test runner that gives tests their own
// globals (jest) has two Error classes, and errors from node:fs belong to the other one.

/**
 * Returns an error's message, worded like Go's for a file system error, or any other thrown value as a
 * string.
 * @param file the path involved, for errors that do not include it
 */
export function errorText(thrown: unknown, file?: string): string {
  const isOfFile = file !== undefined || fieldOf(thrown, "syscall") !== undefined;
  const message = (isOfFile ? systemErrorText(thrown, file) : undefined) ?? fieldOf(thrown, "message");
  return typeof message === "string" ? message : String(thrown);
}

/** Returns the system error code, such as "ENOENT", if there is one. */
export function errorCode(thrown: unknown): string | undefined {
  const code = fieldOf(thrown, "code");
  return typeof code === "string" ? code : undefined;
}

/** Resolves with undefined if `call` fails with one of the expected error codes. */
export async function unlessCode<T>(expected: readonly string[], call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (!expected.includes(errorCode(error) ?? "")) throw error;
    return undefined;
  }
}

/** Returns undefined after a system error. Other systems and minimal containers lack files of /etc and /proc. */
export function ifReadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (errorCode(error) === undefined) throw error;
    return undefined;
  }
}

/** Returns the stack trace, if there is one. */
export function errorStack(thrown: unknown): string | undefined {
  const stack = fieldOf(thrown, "stack");
  return typeof stack === "string" ? stack : undefined;
}

/**
 * Formats a failed file operation as Go does, because that is what operators and their tools search for:
 * `open /x: no such file or directory`.
 * @param file the path involved, for errors that do not include it, such as reading from a directory
 * @returns undefined for any other kind of error
 */
export function systemErrorText(thrown: unknown, file?: string): string | undefined {
  const code = errorCode(thrown);
  const path = fieldOf(thrown, "path") ?? file;
  if (code === undefined || path === undefined) return undefined;
  const call = fieldOf(thrown, "syscall") ?? fieldOf(thrown, "operation") ?? "access";
  const operation = call === "scandir" ? "open" : call;
  const target = fieldOf(thrown, "dest");
  return `${operation} ${path}${target === undefined ? "" : ` ${target}`}: ${systemReason(code)}`;
}

const REASONS: Readonly<Record<string, string>> = {
  E2BIG: "argument list too long",
  EACCES: "permission denied",
  EDQUOT: "disk quota exceeded",
  EEXIST: "file exists",
  EIO: "input/output error",
  EISDIR: "is a directory",
  EMFILE: "too many open files",
  ENOENT: "no such file or directory",
  ENOSPC: "no space left on device",
  ENOTDIR: "not a directory",
  EPERM: "operation not permitted",
  EROFS: "read-only file system",
};

/** Returns Go's description of an error code, or the code itself if it is not known. */
export function systemReason(code: string): string {
  return REASONS[code] ?? code;
}

function fieldOf(thrown: unknown, name: string): unknown {
  return typeof thrown === "object" && thrown !== null
    ? (thrown as Readonly<Record<string, unknown>>)[name]
    : undefined;
}
