// Applies archived entries to a temporary database through `State`, as the members did. Alarms, users and
// leases are part of the replicated state, so an entry is accepted or rejected here exactly as it was there.
// The few settings that affect applying are chosen so that the members' own values do not matter.

import { NO_TOKENS } from "#auth";
import { copyBytes, delimitedFields, type KeyRange, panic, SeededRandom, SILENT, WireWriter } from "#base";
import { defaultConfig } from "#config";
import { CompactionProgress } from "#mvcc";
import {
  decodeConfChange,
  decodeKeyValue,
  Entry,
  EntryOutcome,
  EntryType,
  type KeyValue,
  NO_LEASE,
  NO_OPERATION,
  Operation,
  ParsedRequest,
  parseRequest,
  RangeRequest,
} from "#proto";
import { State } from "#state";
import { BboltBackend, NodeDisk } from "#storage";
import type { RelevantKeys } from "./relevant-keys.js";
import type { KeyChange } from "./types.js";

/** The pending writes at which the database is committed. */
const COMMIT_BYTES = 4 << 20;
const COMPACTION_STEP_RECORDS = 10_000;
const PAGE_KEYS = 1000;
const PAGE_BYTES = 1 << 20;
const TAG_KVS = 0x12;

const SETTINGS = {
  // These give the lowest minimum TTL. The restored members raise TTLs to their own minimum when they start.
  electionTimeoutMs: 1,
  heartbeatIntervalMs: 1,
  // Keys that Go members stored for the v2 API are not in a full backup either.
  discardV2Keys: true,
  // Otherwise a checkpoint in the full backup would outlive the entry that cleared it.
  featureGates: { LeaseCheckpointPersist: true },
};

type StoredChange = Pick<KeyChange, "revision" | "key" | "after">;

/** The operations that can create a revision. */
const CAUSES: ReadonlyMap<number, KeyChange["cause"]> = new Map([
  [Operation.Put.field, "put"],
  [Operation.DeleteRange.field, "delete"],
  [Operation.Txn.field, "txn"],
  [Operation.LeaseRevoke.field, "lease-revoke"],
]);

export class Replayer {
  readonly state: State;
  private readonly request = new ParsedRequest();
  private readonly outcome = new EntryOutcome(new WireWriter());

  /** @param maxLearners the members' own limit. A restore does not need it, because it replaces the members. */
  constructor(
    private readonly backend: BboltBackend,
    relevant?: RelevantKeys,
    maxLearners = Number.MAX_SAFE_INTEGER,
  ) {
    const config = { ...defaultConfig(), ...SETTINGS, maxLearners };
    this.state = new State(relevant?.filter(backend) ?? backend, NO_TOKENS, {
      config,
      random: new SeededRandom(0),
      logger: SILENT,
    });
  }

  /**
   * @param path a temporary database, which is changed in place
   * @param relevant if given, only these keys can be read
   */
  static async open(path: string, relevant?: RelevantKeys): Promise<Replayer> {
    const disk = new NodeDisk();
    const backend = await BboltBackend.open({ disk, path, unsafeNoFsync: true, inProcess: true });
    try {
      return new Replayer(backend, relevant);
    } catch (error) {
      await backend.close();
      throw error;
    }
  }

  get revision(): number {
    return this.state.store.currentRevision;
  }

  /** The user and the operation of the entry that created the current revision, right after `apply`. */
  get origin(): Pick<KeyChange, "user" | "cause"> {
    const { username, field } = this.request;
    return { user: username || undefined, cause: CAUSES.get(field) ?? "txn" };
  }

  /** Whether `flush` should be called before the next entry. */
  get needsFlush(): boolean {
    const { store } = this.state;
    return (
      this.backend.pendingBytes > COMMIT_BYTES || store.finishedCompactRevision < store.compactedRevision
    );
  }

  mayCreateRevision(entry: Entry): boolean {
    return CAUSES.has(this.parse(entry));
  }

  /** The entry's data is needed only during the call. */
  apply(entry: Entry): void {
    const { term, index, type, data } = entry;
    if (type === EntryType.ConfChange) this.state.applyChange(decodeConfChange(copyBytes(data)));
    const operation = this.parse(entry);
    if (operation === NO_OPERATION) return;
    // The store copies keys and values. The other parts of the state may retain views, such as permissions.
    const owned = CAUSES.has(operation) ? entry : new Entry(term, index, type, copyBytes(data));
    this.outcome.reset(false, 0);
    this.state.apply(this.request, owned, 0, this.outcome);
  }

  /** Finishes all compactions, and writes everything to the file. */
  async flush(): Promise<void> {
    while (this.state.store.compactionStep(COMPACTION_STEP_RECORDS) !== CompactionProgress.Idle)
      if (this.backend.pendingBytes > COMMIT_BYTES) await this.backend.commit();
    await this.backend.commit();
  }

  /** Yields the current keys of a range in ascending order. */
  *keys({ key, rangeEnd }: KeyRange): Generator<KeyValue> {
    const out = new WireWriter();
    const range = this.state.store.openSlowRange(Object.assign(new RangeRequest(), { key, rangeEnd }), out);
    for (let isDone = false; !isDone; out.reset()) {
      isDone = range.step(PAGE_KEYS, PAGE_BYTES);
      if (range.error !== undefined) panic("cannot read the current revision", { error: range.error.name });
      for (const record of delimitedFields(copyBytes(out.view()), TAG_KVS)) yield decodeKeyValue(record);
    }
  }

  /**
   * Yields the stored changes from a revision on, which must be above the compaction revision.
   * @param wants selects keys
   */
  *changesFrom(revision: number, wants: (key: Uint8Array) => boolean): Generator<StoredChange> {
    const next = { main: revision, sub: 0 };
    for (let bytes = PAGE_BYTES; bytes >= PAGE_BYTES;) {
      const page: StoredChange[] = [];
      bytes = 0;
      this.backend.scanRevisions(next.main, next.sub, (main, sub, isDelete, value) => {
        [next.main, next.sub] = [main, sub + 1];
        const { key } = decodeKeyValue(value);
        // The record that --bump-revision appends has no key.
        if (key.length === 0 || !wants(key)) return true;
        const record = decodeKeyValue(copyBytes(value));
        page.push({ revision: main, key: record.key, after: isDelete ? undefined : record });
        bytes += value.length;
        return bytes < PAGE_BYTES;
      });
      yield* page;
    }
  }

  /**
   * Grants the missing leases of a database whose newest revisions were removed, so that their keys expire
   * instead of becoming permanent. Returns how many there were.
   */
  grantMissingLeases(ttlSeconds: number): number {
    const { leases } = this.state;
    const before = leases.size;
    for (const { lease } of this.keys({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) }))
      if (lease !== NO_LEASE && !leases.exists(lease)) leases.grant(lease, ttlSeconds, 0);
    return leases.size - before;
  }

  close(): Promise<void> {
    return this.backend.close();
  }

  /** Returns the entry's operation. */
  private parse({ type, data }: Entry): number {
    if (type !== EntryType.Normal || data.length === 0) return NO_OPERATION;
    parseRequest(data, this.request);
    return this.request.field;
  }
}
