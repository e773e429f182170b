// Opens the files of a stopped member for `etcdutl recover`, with the locks and the checks of a restart.

import type { History } from "#cluster";
import { ConfigError } from "#config";
import { decideAtStart, freshOf } from "../history/decide.js";
import { type HistoryRecord, historyOfDatabase } from "../history/record.js";
import { type FileOptions, openFiles } from "./boot.js";
import { closeAll, type MemberFiles, type MemberLog, type OpenFiles } from "./open-files.js";
import { isEmpty, openLog, restart } from "./restart.js";

export interface StoppedMember {
  readonly files: MemberFiles;
  readonly log: MemberLog;
  readonly record: HistoryRecord;
  /** The history that begins if the member continues alone. */
  readonly nextHistory: History;
}

/** The member must have a WAL. Its files are closed again when `use` has finished. */
export async function withStoppedMember<T>(
  options: FileOptions & { readonly walSegmentBytes?: number },
  use: (member: StoppedMember) => Promise<T>,
): Promise<T> {
  const opened: OpenFiles = [];
  try {
    const files = await openFiles(options, opened, { segmentBytes: options.walSegmentBytes });
    const found = await openLog(files);
    if (isEmpty(found))
      throw new ConfigError(
        "this member has never received any data: recover another one, or restore a backup",
      );
    const log = await restart(files, found);
    const { backend, historyFile } = files;
    const facts = {
      clusterId: log.clusterId,
      memberId: log.localId,
      stored: (await historyFile.readCopy()) ?? (await historyFile.read()),
      inDatabase: historyOfDatabase(backend),
      blankBase: null,
    };
    const [record, next] = [false, true].map(
      (isForced) => decideAtStart({ ...facts, isForced }, freshOf(options)).record,
    );
    return await use({ files, log, record, nextHistory: next.history! });
  } finally {
    await closeAll(opened);
  }
}
