// The database that a recovery builds beside the member's own. It begins as a copy, gets the entries of the WAL
// and of an archive, and ends as the database of a cluster of one. Until it is renamed, every start deletes it.

import { EMPTY_BYTES, utf8 } from "#base";
import type { History, Member } from "#cluster";
import { ConfState, type Entry, EntryType, type MemberId } from "#proto";
import type { LogPosition } from "#raft";
import { RECOVERY_TERMS, readApplied, writeAppliedIndex, writeAppliedTerm, writeConfState } from "#replica";
import { completeDatabase, type StoppedMember, writeHistoryToDatabase } from "#server";
import { AlarmType, type State } from "#state";
import { BboltBackend, copyFile, databasePaths, revisionKey } from "#storage";
import { Replayer } from "../replay/index.js";

export class Candidate {
  /** The last entry that has been applied. */
  last: LogPosition;
  /** The index up to which the entries are known to be committed. */
  committed: number;
  /** Every member that may still run, whether or not the end of the log is committed. */
  readonly members = new Map<MemberId, Member>();
  readonly state: State;
  private readonly replayer: Replayer;

  private constructor(
    private readonly member: StoppedMember,
    private readonly backend: BboltBackend,
    readonly path: string,
  ) {
    const { snapshot, contents } = member.log;
    completeDatabase(backend, snapshot, contents.entries, Number.MAX_SAFE_INTEGER);
    this.replayer = new Replayer(backend);
    this.state = this.replayer.state;
    this.last = readApplied(backend);
    this.committed = Math.max(this.last.index, contents.hardState.commit);
  }

  static async copyOf(member: StoppedMember): Promise<Candidate> {
    const { disk, dataDir } = member.files;
    const path = `${dataDir.snapDirectory}/db.tmp.recovery`;
    let backend: BboltBackend | undefined;
    try {
      await copyFile(disk, databasePaths(dataDir.snapDirectory).bbolt, path);
      backend = await BboltBackend.open({ disk, path, inProcess: true });
      return new Candidate(member, backend, path);
    } catch (error) {
      await backend?.close();
      await disk.remove(path);
      throw error;
    }
  }

  /**
   * Applies the whole WAL. A member records commits late, so its last entries may have been acknowledged too.
   * @param archived the entries after `committed`, which replace those of the WAL where they differ
   * @returns how many of them the WAL lacks
   */
  async replay(archived: AsyncIterable<Entry> | Iterable<Entry>): Promise<number> {
    const { entries } = this.member.log.contents;
    for (const entry of entries) if (entry.index <= this.committed) await this.apply(entry);
    let lacking = 0;
    for await (const entry of archived) {
      if (entries[entry.index - (entries[0]?.index ?? 0)]?.term !== entry.term) lacking++;
      await this.apply(entry);
      this.committed = entry.index;
    }
    this.noteMembers();
    for (const entry of lacking === 0 ? entries : []) {
      await this.apply(entry);
      if (entry.type === EntryType.ConfChange) this.noteMembers();
    }
    this.noteMembers();
    return lacking;
  }

  /** Makes `self` the only member, and leaves a durable and verified file. */
  async finish(self: Member, revision: number, history: History): Promise<void> {
    const { backend, last } = this;
    const { alarms, members, store } = this.state;
    const { entries, hardState } = this.member.log.contents;
    const removed = [...members.state().removed, ...this.members.keys()].filter((id) => id !== self.id);
    members.rebuild({ members: [{ ...self, isLearner: false }], removed });
    // The alarm of a lost member would block all writes. This member raises its own again.
    for (const { memberId, type } of alarms.list(AlarmType.NONE)) alarms.deactivate(memberId, type);
    await this.replayer.flush();
    if (revision > store.currentRevision) this.raiseRevision(revision);
    writeAppliedIndex(backend, Math.max(last.index, entries.at(-1)?.index ?? 0) + 1);
    writeAppliedTerm(backend, Math.max(last.term, hardState.term) + RECOVERY_TERMS);
    writeConfState(backend, new ConfState([self.id]));
    writeHistoryToDatabase(backend, history);
    await backend.commit();
    await backend.close();
    await this.member.files.backend.checkFile(this.path);
  }

  async discard(): Promise<void> {
    await this.backend.close();
    await this.member.files.disk.remove(this.path);
  }

  private async apply(entry: Entry): Promise<void> {
    if (entry.index <= this.last.index) return;
    this.replayer.apply(entry);
    this.last = { index: entry.index, term: entry.term };
    if (this.replayer.needsFlush) await this.replayer.flush();
  }

  private noteMembers(): void {
    for (const member of this.state.members.list()) this.members.set(member.id, member);
  }

  /** As in a restore, the compaction makes watchers read the keys again, because they may have seen lost writes. */
  private raiseRevision(revision: number): void {
    this.backend.appendRevision(revision, 0, false, EMPTY_BYTES);
    this.backend.put("meta", utf8("scheduledCompactRev"), revisionKey(revision));
  }
}
