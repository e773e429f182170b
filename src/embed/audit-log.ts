// Opens a member's audit log, and writes its last lines if the process exits without stopping the member.
//
// It also counts the member's starts, in `member/audit-run`. Each audit line has the number of its run, so that
// the lines of a whole run cannot go missing unnoticed. The count cannot come from the log itself, which may be
// a stream, or may have been rotated or cut short.

import { resolve } from "node:path";
import { type Disk, errorText, type Logger, NODE_CLOCK, utf8 } from "#base";
import { dataDirOf, type EtcdConfig, walDirOf } from "#config";
import { openAuditOutput, parseRotation } from "#observability";
import { AuditQueue } from "#server";
import { DataReserve, readText, replaceFile } from "#storage";

export interface OpenAuditLog {
  readonly queue: AuditQueue;
  reopen(): void;
  close(): Promise<void>;
}

/** The queues of all members in this process share one exit listener. */
const queues = new Set<AuditQueue>();

function flushAll(): void {
  for (const queue of queues) queue.flushSync();
}

/**
 * @returns undefined without --audit-log
 * @throws ConfigError if the file cannot be opened
 */
export async function openAuditLog(
  config: EtcdConfig,
  isInMemory: boolean,
  logger: Logger,
): Promise<OpenAuditLog | undefined> {
  const { auditLog: path = "", enableLogRotation, logRotation, name } = config;
  if (path === "") return undefined;
  const dataDirectories = [dataDirOf(config), walDirOf(config)].map((directory) => resolve(directory));
  const reserve = isInMemory
    ? undefined
    : new DataReserve(resolve(path), { dataDirectories, remedy: "or move the audit log" });
  const rotation = enableLogRotation ? parseRotation(logRotation) : undefined;
  const output = await openAuditOutput(path, logger, { rotation, reserve });
  for (const prefix of config.auditLogReadPrefixes) {
    const doubt = doubtAbout(prefix);
    if (doubt !== undefined) logger.warn(`audit log: ${doubt}`, { prefix });
  }
  const queue = new AuditQueue(output, name, NODE_CLOCK, logger);
  if (queues.size === 0) process.prependListener("exit", flushAll);
  queues.add(queue);
  const close = async (): Promise<void> => {
    await queue.close();
    queues.delete(queue);
    if (queues.size === 0) process.off("exit", flushAll);
  };
  return { queue, reopen: () => output.reopen(), close };
}

/** Any text is a valid prefix, so one that is probably mistyped gets only a warning. */
export function doubtAbout(prefix: string): string | undefined {
  if (/\*[^*]/.test(prefix)) return "a * inside a prefix is not a wildcard, and matches only itself";
  if (/^\^|\/\.\*$/.test(prefix)) return "a prefix is not a regular expression, and matches only itself";
  if (/[\s;,]|^["'[{]|["'\]}]$/.test(prefix))
    return "this is taken as one prefix; write a list as /a/,/b/ without quotes or brackets";
  return undefined;
}

/**
 * Sets the run number of the queue, before its first line. A failure, such as a full disk, is only a warning.
 * @param directory the member directory, which the caller has locked
 */
export async function countAuditRun(
  queue: AuditQueue,
  disk: Disk,
  directory: string,
  logger: Logger,
): Promise<void> {
  const path = `${directory}/audit-run`;
  try {
    // A member that has set its outdated data aside starts again with the same queue, and in the same run.
    if (queue.lastSeq === 0) queue.setRun((await lastRun(disk, path, logger)) + 1);
    await replaceFile(disk, path, utf8(`${queue.run}\n`));
  } catch (error) {
    logger.warn("audit log: cannot count this run, so its number may be used twice", {
      error: errorText(error),
    });
  }
}

async function lastRun(disk: Disk, path: string, logger: Logger): Promise<number> {
  const text = (await readText(disk, path)) ?? "0\n";
  if (/^\d{1,15}\n$/.test(text)) return Number(text);
  logger.warn("audit log: the count of runs is corrupt, and begins again at 1", { path });
  return 0;
}
