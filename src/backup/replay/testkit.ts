// Test helper: a member without Raft that applies seeded random entries, and writes full backups and an archive
// of them to a directory. It remembers every revision's keys, for comparison with what is restored.

import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import { Encrypter } from "age-encryption";
import { NO_TOKENS } from "#auth";
import { EMPTY_BYTES, SeededRandom, SILENT, uint64Bytes, utf8, utf8Text, WireWriter } from "#base";
import { defaultConfig } from "#config";
import { CompactionProgress } from "#mvcc";
import {
  decodeKeyValue,
  Entry,
  EntryOutcome,
  EntryType,
  encodeCaller,
  type KeyValue,
  type LogOperation,
  Operation,
  ParsedRequest,
  parseRequest,
  type rpcpb,
  wrapRequest,
} from "#proto";
import { type Mark, writeHistoryToDatabase } from "#server";
import { State } from "#state";
import { BboltBackend, MemoryDisk } from "#storage";
import { archiveDirectory, basePath, segmentPath } from "../archive/names.js";
import { encodeSegment, entryChecksum } from "../archive/segment.js";
import { backupName } from "../backup-files.js";
import { backupLabelPath, historyLabelPath } from "../labels.js";

export const START_MS = Date.UTC(2026, 0, 1);
const PREFIXES = ["/a/", "/b/", "/c/"];

export interface RecordingOptions {
  /** In hex. */
  readonly clusterId?: string;
  /** The ID of the history. */
  readonly history?: string;
  /** The time before the first mark. Each mark is one second later. */
  readonly startMs?: number;
  /** Compresses all files, and encrypts them to this public key. */
  readonly recipient?: string;
}

export function describeKey({ key, value, createRevision, modRevision, version, lease }: KeyValue): string {
  return `${utf8Text(key)}=${utf8Text(value)} ${createRevision} ${modRevision} ${version} ${lease}`;
}

export class Recording {
  /** By revision: all keys, in the form of `describeKey`, and the user who created the revision. */
  readonly revisions = new Map<number, { keys: string[]; user: string | undefined }>([
    [1, { keys: [], user: undefined }],
  ]);
  /** The marks of the archive, each with the hash of the keys, and the users and leases at that time. */
  readonly marks: (Mark & { hash: number; users: string[]; leases: bigint[] })[] = [];
  /** The paths of the files, relative to the location. */
  readonly backups: string[] = [];
  readonly segments: string[] = [];
  readonly state: State;
  /** The member's clock, which each mark advances by a second. */
  timeMs: number;
  /** The term of the next entries. */
  term = 1;
  /** The index of the last entry in each full backup. */
  private readonly indexes = new Map<string, number>();
  private readonly entries: Entry[] = [];
  private readonly keys = new Map<string, string>();
  private readonly random: SeededRandom;
  private readonly directory: string;
  private archived = 0;

  private constructor(
    private readonly backend: BboltBackend,
    readonly location: string,
    private readonly seed: number,
    private readonly options: Required<RecordingOptions>,
  ) {
    this.random = new SeededRandom(seed);
    this.timeMs = options.startMs;
    this.directory = `${archiveDirectory(options.clusterId)}/${options.history}`;
    this.state = new State(backend, NO_TOKENS, {
      config: defaultConfig(),
      random: new SeededRandom(0),
      logger: SILENT,
    });
  }

  static async open(location: string, seed: number, options: RecordingOptions = {}): Promise<Recording> {
    const disk = new MemoryDisk();
    await disk.makeDirectory("/snap");
    const backend = await BboltBackend.open({ disk, path: "/snap/db", inProcess: true });
    const defaults = { clusterId: "c1", history: "000001-new-00000001", startMs: START_MS, recipient: "" };
    const recording = new Recording(backend, location, seed, { ...defaults, ...options });
    recording.addUsers();
    return recording;
  }

  get revision(): number {
    return this.state.store.currentRevision;
  }

  /** Begins the archive with a full backup of the present state. */
  async begin(): Promise<void> {
    this.mark();
    this.archived = this.entries.length;
    await this.backUp();
  }

  /** Gives a history ID to the full backups so far, and to the archive if it is named after that ID. */
  label(id: string, cause: string, ...ancestors: string[]): void {
    const { clusterId, startMs } = this.options;
    this.save(historyLabelPath(clusterId, { id, cause, ancestors, createdMs: startMs }), EMPTY_BYTES);
    for (const [backup, index] of this.indexes)
      this.save(backupLabelPath({ backup, id, spanMs: 0, nonce: "1", index }), EMPTY_BYTES);
  }

  /** Stores a history ID in the database, so that the next full backups carry it. */
  carry(id: string): void {
    writeHistoryToDatabase(this.backend, { id, cause: "bootstrap", ancestors: [], createdMs: 0 });
  }

  /** Labels the full backups so far as those of a cluster without a history ID. */
  labelWithoutId(): void {
    for (const [backup, index] of this.indexes)
      this.save(backupLabelPath({ backup, id: undefined, spanMs: 0, nonce: "2", index }), EMPTY_BYTES);
  }

  /** Writes `periods` full backups, each followed by three segments. */
  async record(periods: number): Promise<this> {
    this.run(60);
    this.archived = this.entries.length;
    for (let period = 0; period < periods; period++) {
      await this.backUp();
      for (let i = 0; i < 3; i++) {
        this.run(25);
        await this.archive();
      }
    }
    return this;
  }

  /** Applies random entries, with a mark after every few, and after the last one, which is a put. */
  run(count: number, compacts = true): void {
    for (let i = 0; i < count; i++) {
      this.step(compacts);
      if (this.random.below(5) === 0) this.mark();
    }
    this.apply(Operation.Alarm, { action: 2, memberID: 1n, alarm: 1 });
    this.apply(Operation.Put, { key: utf8("/last"), value: utf8(`${this.entries.length}`) });
    this.mark();
  }

  async backUp(isBase = true): Promise<void> {
    const mark = this.marks.at(-1)!;
    this.backend.put("meta", utf8("consistent_index"), uint64Bytes(mark.index));
    this.backend.put("meta", utf8("term"), uint64Bytes(this.entries[mark.index - 1].term));
    const view = await this.backend.openView();
    const chunks: Buffer[] = [];
    for await (const chunk of (await view.exportSnapshot()).chunks) chunks.push(Buffer.from(chunk));
    await view.close();
    chunks.push(createHash("sha256").update(Buffer.concat(chunks)).digest());
    const name = await this.write(backupName(this.options.clusterId, mark.timeMs), Buffer.concat(chunks));
    this.backups.push(name);
    this.indexes.set(name, mark.index);
    if (isBase) this.save(basePath(this.directory, { ...mark, name }), EMPTY_BYTES);
  }

  /**
   * Writes a segment. Like that of a second writer, it sometimes overlaps the one before it.
   * @param unconfirmed what a member without a quorum writes instead of the last mark's time
   */
  async archive(mayOverlap = true, unconfirmed?: { timeMs: number; hasMarks: boolean }): Promise<void> {
    const first = this.archived + 1 - (mayOverlap && this.segments.length > 0 ? this.random.below(2) * 3 : 0);
    const { index: last, revision, timeMs } = this.marks.at(-1)!;
    const checksum = entryChecksum(this.entries[last - 1]);
    const sequence = this.segments.length;
    const path = segmentPath(this.directory, {
      sequence,
      first,
      last,
      revision,
      timeMs: unconfirmed?.timeMs ?? timeMs,
      checksum,
      writer: "1",
    });
    const previous = entryChecksum(this.entries[first - 2]);
    const marks = this.marks.filter(({ index }) => index >= first && unconfirmed?.hasMarks !== false);
    const content = encodeSegment({ path, previous, entries: this.entries.slice(first - 1), marks });
    this.segments.push(await this.write(path, content));
    this.archived = last;
  }

  apply<Desc extends DescMessage>(
    operation: LogOperation<Desc>,
    request: MessageInitShape<Desc>,
    user = "root",
  ): void {
    const { auth, store } = this.state;
    const index = this.entries.length + 1;
    const body = operation.encode(request);
    const caller = auth.enabled ? encodeCaller(user, auth.revision) : EMPTY_BYTES;
    const data = wrapRequest(this.seed, index, caller, operation.field, body, 0, body.length);
    const entry = new Entry(this.term, index, EntryType.Normal, data);
    this.entries.push(entry);
    const parsed = new ParsedRequest();
    parseRequest(data, parsed);
    this.state.apply(parsed, entry, 0, new EntryOutcome(new WireWriter()));
    while (store.compactionStep(1000) !== CompactionProgress.Idle);
    if (this.revisions.has(this.revision)) return;
    this.backend.scanRevisions(this.revision, 0, (_main, _sub, isDelete, value) => {
      const record = decodeKeyValue(value);
      if (isDelete) this.keys.delete(utf8Text(record.key));
      else this.keys.set(utf8Text(record.key), describeKey(record));
      return true;
    });
    const keys = [...this.keys.keys()].sort().map((key) => this.keys.get(key)!);
    this.revisions.set(this.revision, { keys, user: parsed.username || undefined });
  }

  /** Appends the empty entry of a new leader. */
  elect(): void {
    this.entries.push(new Entry(this.term, this.entries.length + 1, EntryType.Normal, EMPTY_BYTES));
  }

  mark(): void {
    const { auth, leases, store } = this.state;
    const hashing = store.hashKv(0);
    hashing.step(Number.POSITIVE_INFINITY);
    this.timeMs += 1000;
    this.marks.push({
      index: this.entries.length,
      revision: this.revision,
      timeMs: this.timeMs,
      hash: hashing.result!.hash,
      users: [...auth.users.names()],
      leases: leases.list(),
    });
  }

  /** Adds root, and alice, who may use only the keys under /a/ and /b/. */
  private addUsers(): void {
    for (const name of ["root", "alice"]) {
      this.apply(Operation.AuthUserAdd, { name, options: { noPassword: true } });
      this.apply(Operation.AuthRoleAdd, { name });
      this.apply(Operation.AuthUserGrantRole, { user: name, role: name });
    }
    const perm = { permType: 2, key: utf8("/a/"), rangeEnd: utf8("/b0") };
    this.apply(Operation.AuthRoleGrantPermission, { name: "alice", perm });
  }

  private step(compacts: boolean): void {
    const { random } = this;
    const user = random.below(2) === 0 ? "root" : "alice";
    const ID = BigInt(1 + random.below(6));
    const roll = random.below(100);
    if (roll < 40) this.apply(Operation.Put, this.put(), user);
    else if (roll < 62) this.apply(Operation.Txn, this.txn(true), user);
    else if (roll < 70) this.apply(Operation.DeleteRange, this.range(), user);
    else if (roll < 81) this.apply(Operation.LeaseGrant, { ID, TTL: 600n }, user);
    else if (roll < 86) this.apply(Operation.LeaseRevoke, { ID }, user);
    else if (roll < 89 && compacts)
      this.apply(Operation.Compaction, { revision: BigInt(this.revision - random.below(5)) });
    else if (roll < 92 && this.state.auth.enabled) this.apply(Operation.AuthDisable, {});
    else if (roll < 92) this.apply(Operation.AuthEnable, {});
    else if (roll < 94) this.apply(Operation.AuthUserAdd, { name: `u${ID}`, options: { noPassword: true } });
    else if (roll < 95) this.apply(Operation.Alarm, { action: 1, memberID: 1n, alarm: 1 });
    else if (roll < 98) this.apply(Operation.Alarm, { action: 2, memberID: 1n, alarm: 1 });
    else this.elect();
  }

  private key(): string {
    return `${PREFIXES[this.random.below(3)]}${this.random.below(12)}`;
  }

  private range(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const key = this.key();
    return { key: utf8(key), rangeEnd: utf8(this.random.below(3) === 0 ? `${key}~` : "") };
  }

  private put(): MessageInitShape<typeof rpcpb.PutRequestSchema> {
    const { random } = this;
    const key = utf8(this.key());
    if (random.below(8) === 0) return { key, ignoreValue: true };
    return {
      key,
      value: utf8(`v${random.below(3)}`),
      lease: BigInt(random.below(2) * (1 + random.below(6))),
    };
  }

  private txn(nests: boolean): MessageInitShape<typeof rpcpb.TxnRequestSchema> {
    const compare =
      this.random.below(2) === 0
        ? {
            ...this.range(),
            target: 3,
            result: 3,
            targetUnion: { case: "value" as const, value: utf8("v0") },
          }
        : { ...this.range(), target: 0, result: 1, targetUnion: { case: "version" as const, value: 1n } };
    const failure = nests
      ? { case: "requestTxn" as const, value: this.txn(false) }
      : { case: "requestDeleteRange" as const, value: this.range() };
    return {
      compare: [compare],
      success: [{ request: { case: "requestPut", value: this.put() } }],
      failure: [{ request: failure }],
    };
  }

  private async write(plainName: string, content: Uint8Array): Promise<string> {
    if (this.options.recipient === "") return this.save(plainName, content);
    const encrypter = new Encrypter();
    encrypter.addRecipient(this.options.recipient);
    return this.save(`${plainName}.gz.age`, await encrypter.encrypt(gzipSync(content)));
  }

  private save(name: string, content: Uint8Array): string {
    mkdirSync(dirname(join(this.location, name)), { recursive: true });
    writeFileSync(join(this.location, name), content);
    return name;
  }
}
