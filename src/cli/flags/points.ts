// The pairs of flags that name a point in the past, such as --to for a time and --to-revision for a revision.

import { badArgs, quoteText } from "#base";
import type { Point } from "#undo";
import { type Flag, type FlagValues, flag } from "./flag.js";
import { parsed } from "./go-values.js";
import { localNow, parseTime } from "./time.js";

export const TIMES_HELP = `A time is RFC 3339 (2026-12-26T14:05:00Z), a local time ("2026-12-26 14:05", 14:05), the output of date,
or a duration before now (10m, "2 hours ago").`;

/** @param help the description, in which POINT stands for "time" or "revision" */
export function pointFlags(name: string, help: string): Flag[] {
  return [
    flag(name, "", help.replace("POINT", "time")),
    flag(`${name}-revision`, 0, help.replace("POINT", "revision")),
  ];
}

/** Returns undefined if neither flag is given. */
export function pointOf(flags: FlagValues, time: string, revision = `${time}-revision`): Point | undefined {
  if (flags.has(time) && flags.has(revision))
    throw badArgs(`--${time} and --${revision} are mutually exclusive`);
  if (flags.has(time)) {
    const text = flags.text(time);
    const rejection = (reason: string): Error => badArgs(`--${time} ${quoteText(text)}: ${reason}`);
    return { timeMs: parsed(text, () => parseTime(text, localNow(), `--${revision}`), rejection) };
  }
  if (!flags.has(revision)) return undefined;
  if (flags.number(revision) < 1) throw badArgs(`--${revision} must be 1 or higher`);
  return { revision: flags.number(revision) };
}

/** Like `pointOf`, for the --rev flags, for which 0 and negative numbers mean the latest revision. */
export function pointOrLatest(flags: FlagValues, time: string, revision: string): Point | undefined {
  return flags.has(time) || flags.number(revision) > 0 ? pointOf(flags, time, revision) : undefined;
}
