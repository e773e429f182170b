// A logger for tests that check what is logged.

import { type Logger, SILENT } from "#base";

/** Returns a logger, and the lines that it has received as level, message and fields. Debug lines are left out. */
export function recordingLogger(): { logger: Logger; lines: unknown[][] } {
  const lines: unknown[][] = [];
  const at =
    (level: string): Logger["info"] =>
    (...line) =>
      void lines.push([level, ...line]);
  return { logger: { ...SILENT, info: at("info"), warn: at("warn"), error: at("error") }, lines };
}
