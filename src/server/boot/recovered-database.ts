// Installs the database that `etcdutl recover` has prepared (backup/recover/DESIGN.md). The recovery is
// committed once `snap/recovered.db` exists. Everything else follows from that file, and each step can be
// repeated, so the next start finishes what a crash has interrupted.
//
// The database is installed like a leader's snapshot, beyond the end of the log. No entry expresses its raised
// revision, so a member that joins must get a snapshot too.

import { panic } from "#base";
import { encodeV2Store, type History, Membership } from "#cluster";
import { HardState, NO_MEMBER, Snapshot } from "#proto";
import { type Origin, readApplied, readConfState } from "#replica";
import { BboltBackend, WalSnapshot } from "#storage";
import { recoveredRecord } from "../history/decide.js";
import { historyOfDatabase } from "../history/record.js";
import { TOKENS_FILE } from "../kept-tokens.js";
import { MismatchedFilesError } from "./data-matches-log.js";
import type { MemberFiles, MemberLog } from "./open-files.js";

export const RECOVERED_DATABASE = "recovered.db";

/** Returns the log as it is afterwards. Without a committed recovery, nothing changes. */
export async function installRecovered(files: MemberFiles, log: MemberLog): Promise<MemberLog> {
  const { backend, dataDir, disk, historyFile, removalMark, snapshotter } = files;
  const path = `${dataDir.snapDirectory}/${RECOVERED_DATABASE}`;
  // A killed command may have created or renamed the file without an fsync. A power loss must not undo either.
  await disk.syncDirectory(dataDir.snapDirectory);
  if ((await disk.stat(path)) === undefined) return log;
  const recovered = await BboltBackend.open({ disk, path, inProcess: true });
  const { snapshot, history } = await describe(recovered).finally(() => recovered.close());
  if (hasPassed(log, snapshot))
    throw new MismatchedFilesError(
      `${path} is from an interrupted \`etcdutl recover\`, but another release has run on this data since then. ` +
        "Remedy: delete that file, and run the command again if the cluster still has no quorum",
    );
  const { index, term, confState } = snapshot;
  const hardState = new HardState(term, NO_MEMBER, index);
  await snapshotter.save(snapshot);
  await log.wal.saveSnapshot(new WalSnapshot(index, term, confState), hardState);
  // The entries from an archive may have revoked these tokens.
  await disk.remove(`${dataDir.memberDirectory}/${TOKENS_FILE}`);
  await removalMark.clear();
  const stored = (await historyFile.readCopy()) ?? (await historyFile.read());
  await historyFile.write(
    recoveredRecord({ clusterId: log.clusterId, memberId: log.localId, stored }, history),
  );
  await backend.replaceWith(path);
  return { ...log, snapshot, contents: { ...log.contents, hardState, entries: [] } };
}

/** Returns true until a recovered member has campaigned. No other sole voter has a snapshot without a vote. */
export function isJustRecovered({ snapshot, contents, localId }: Origin): boolean {
  if (contents?.hardState.vote !== NO_MEMBER || contents.entries.length > 0) return false;
  return snapshot?.confState.voters.join() === String(localId);
}

async function describe(recovered: BboltBackend): Promise<{ snapshot: Snapshot; history: History }> {
  const members = Membership.load(recovered);
  const { index, term } = readApplied(recovered);
  return {
    snapshot: new Snapshot(index, term, readConfState(recovered), encodeV2Store(members.state())),
    history: historyOfDatabase(recovered) ?? panic("a recovered database has no history ID"),
  };
}

function hasPassed({ snapshot: own, contents }: MemberLog, { index, term }: Snapshot): boolean {
  const last = contents.entries.at(-1) ?? own ?? { index: 0, term: 0 };
  const isRecorded = last === own && last.index === index && last.term === term;
  return contents.hardState.term > term || (!isRecorded && (last.index >= index || last.term >= term));
}
