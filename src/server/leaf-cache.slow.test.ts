// Tests that the cache file `keys.heads` changes only the startup time: the key index must equal the one that
// is built from all records.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { crc32c, type Disk, SeededRandom, SILENT, utf8 } from "#base";
import { Store } from "#mvcc";
import {
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeTxnRequest,
  messageBytes,
  Operation,
  rpcpb,
} from "#proto";
import { BboltBackend, LeafCache, NodeDisk, type StorageBackend } from "#storage";
import { seeds, until } from "#testing";
import { applyDeleteRange, applyTxn } from "../mvcc/testing/at-once.js";
import { RandomRequests } from "../mvcc/testing/random-requests.js";
import { TestLeases } from "../mvcc/testing/session.js";
import { checkDelete, checkPut, checkTxn } from "../mvcc/validate.js";
import { FaultyDisk } from "../sim/disk/faulty-disk.js";
import { Life } from "./testkit.js";

const FILE = "/d/member/keys.heads";

const KEYS = Array.from({ length: 40 }, (_, i) => utf8(`key/${i}`));
const VALUES = [300, 1500, 5000, 20_000].map((length) => new Uint8Array(length).fill(length));
const LEASES = [1n, 2n, -3n];
const RUNNING = new AbortController().signal;

function newStore(backend: BboltBackend): Store {
  const leases = new TestLeases();
  for (const lease of LEASES) leases.keys.set(lease, new Set());
  return new Store(backend, { leases });
}

/** All memory of a store's index. */
function indexOf(store: Store): Buffer {
  const pieces = Array.from(store.saveIndex(), ({ buffer, byteOffset, byteLength }) =>
    Buffer.from(buffer, byteOffset, byteLength),
  );
  return Buffer.concat(pieces);
}

/** A store on a disk that loses power, and what is kept for its start. */
class Member {
  /** Records that starts have found in the file. */
  found = 0;
  private disk = new FaultyDisk();
  private readonly requests: RandomRequests;
  private backend!: BboltBackend;
  private store!: Store;

  constructor(private readonly random: SeededRandom) {
    this.requests = new RandomRequests(random, { keys: KEYS, leases: LEASES, values: VALUES });
  }

  async start(): Promise<void> {
    const { disk } = this;
    this.backend = await BboltBackend.open({ disk, path: "/db", inProcess: true });
    const { backend } = this;
    this.store = newStore(backend);
    const heads = new LeafCache(disk, "/heads", SILENT);
    await heads.use(backend, () => this.store.restore());
    const twin = newStore(backend);
    twin.restore();
    expect(indexOf(this.store).equals(indexOf(twin))).toBe(true);
    this.found += await heads.use(backend, () => countFound(backend));
  }

  async step(): Promise<void> {
    const { random, store, backend } = this;
    const kind = random.below(100);
    if (kind < 50) this.put();
    else if (kind < 60) this.delete();
    else if (kind < 80) this.txn();
    else if (kind < 83) store.compact(1 + random.below(store.currentRevision));
    else if (kind < 90) store.compactionStep(1 + random.below(60));
    else if (kind < 95) await backend.commit();
    else if (kind < 98) await new LeafCache(this.disk, "/heads", SILENT).save(backend, RUNNING);
    else {
      this.disk = random.below(2) === 0 ? this.disk.kill() : this.disk.crash(random);
      await this.start();
    }
  }

  private put(): void {
    const request = this.requests.put();
    if (!request.ignoreValue) request.value = this.requests.pick(VALUES);
    const put = decodePutRequest(toBinary(rpcpb.PutRequestSchema, request));
    if (checkPut(put) === undefined) this.store.applyPut(put, undefined);
  }

  private delete(): void {
    const request = decodeDeleteRangeRequest(
      toBinary(rpcpb.DeleteRangeRequestSchema, this.requests.delete()),
    );
    if (checkDelete(request) === undefined) applyDeleteRange(this.store, request, undefined);
  }

  private txn(): void {
    const request = decodeTxnRequest(toBinary(rpcpb.TxnRequestSchema, this.requests.txn(1)))!;
    if (checkTxn(request, 128) === undefined) applyTxn(this.store, request, undefined);
  }
}

/** Records that a walk finds without their values, which are then not read. */
function countFound(backend: StorageBackend): number {
  let found = 0;
  backend.walkRevisions((_main, _sub, _tombstone, _bytes, start, end, length) => {
    if (length > end - start) found++;
  });
  return found;
}

test("a start from the file builds the same index as one from all records", async () => {
  let found = 0;
  for (const seed of seeds(1, 6)) {
    const member = new Member(new SeededRandom(seed));
    await member.start();
    for (let i = 0; i < 600; i++) await member.step();
    found += member.found;
  }
  expect(found).toBeGreaterThan(1000);
});

/** A database of large values. @param first the key that is written first */
async function filled(disk: Disk, path = "/db", first = 0): Promise<BboltBackend> {
  const backend = await BboltBackend.open({ disk, path, inProcess: disk instanceof FaultyDisk });
  const store = newStore(backend);
  store.restore();
  for (let i = 0; i < 100; i++) {
    const put = { key: KEYS[(first + i) % KEYS.length], value: VALUES[3], lease: LEASES[i % 2] };
    store.applyPut(decodePutRequest(messageBytes(rpcpb.PutRequestSchema, put)), undefined);
  }
  await backend.commit();
  return backend;
}

test("a walk over the file reports the whole length of each record", async () => {
  const disk = new FaultyDisk();
  const backend = await filled(disk);
  const heads = new LeafCache(disk, "/heads", SILENT);
  await heads.save(backend, RUNNING);
  const lengths = (): number[] => {
    const all: number[] = [];
    backend.walkRevisions((_main, _sub, _tombstone, _bytes, _start, _end, length) => void all.push(length));
    return all;
  };
  expect(await heads.use(backend, () => countFound(backend))).toBe(100);
  expect(await heads.use(backend, lengths)).toEqual(lengths());
});

test("a corrupt file, a truncated one and one of another database do no harm", async () => {
  const disk = new FaultyDisk();
  const backend = await filled(disk);
  const heads = new LeafCache(disk, "/heads", SILENT);
  const size = await heads.save(backend, RUNNING);
  expect(await heads.use(backend, () => countFound(backend))).toBe(100);
  const whole = newStore(backend);
  whole.restore();
  const expectWhole = async (other: FaultyDisk, what: string): Promise<void> => {
    const store = newStore(backend);
    await new LeafCache(other, "/heads", SILENT).use(backend, () => store.restore());
    expect(indexOf(store).equals(indexOf(whole)), what).toBe(true);
  };
  for (const position of [0, 4, 7, 8, 12, 40, size - 1]) {
    const damaged = disk.clone();
    damaged.corrupt("/heads", position, 4);
    await expectWhole(damaged, `byte ${position}`);
  }
  const half = disk.clone();
  const file = await half.open("/heads", "r+");
  await file.truncate(size / 2);
  await expectWhole(half, "half of the file");
  // A checksum can be the same by chance, or because a client has chosen its values so.
  const forged = disk.clone();
  const bytes = await (await forged.open("/heads", "r")).read(0, size);
  bytes[63]++; // the revision of the first record
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(8, crc32c(0, bytes, 12), true);
  await (await forged.open("/heads", "r+")).write(0, bytes);
  await expectWhole(forged, "a leaf that begins with another record");
  const elsewhere = new FaultyDisk();
  await new LeafCache(elsewhere, "/heads", SILENT).save(await filled(elsewhere, "/db", 1), RUNNING);
  await expectWhole(elsewhere, "another database with the same pages and revisions");
});

test("on a full disk the existing file stays, and no partial new one does", async () => {
  const disk = new FaultyDisk();
  const backend = await filled(disk);
  const heads = new LeafCache(disk, "/heads", SILENT);
  await heads.save(backend, RUNNING);
  disk.plan = ({ kind, path }) => (kind === "write" && path === "/heads.new" ? { fail: "ENOSPC" } : {});
  expect(await heads.save(backend, RUNNING)).toBe(0);
  expect(await disk.list("/")).toEqual(["db", "heads"]);
  expect(await heads.use(backend, () => countFound(backend))).toBe(100);
  disk.plan = () => ({});
  disk.space = 1000;
  expect(await heads.save(backend, RUNNING)).toBe(0);
});

test("a thread writes the file, and a member that stops does not wait for it", async () => {
  const directory = mkdtempSync(join(tmpdir(), "heads-"));
  const disk = new NodeDisk();
  const backend = await filled(disk, join(directory, "db"));
  const heads = new LeafCache(disk, join(directory, "heads"), SILENT);
  const stopping = new AbortController();
  const saving = heads.save(backend, stopping.signal);
  // `until` might look again only when the thread is done.
  while (backend.viewCount() === 0) await new Promise(setImmediate);
  stopping.abort();
  expect(await saving).toBe(0);
  expect(backend.viewCount()).toBe(0);
  expect(await heads.save(backend, RUNNING)).toBeGreaterThan(0);
  expect(await heads.use(backend, () => countFound(backend))).toBe(100);
  await backend.close();
  rmSync(directory, { recursive: true });
});

test("a member maintains the file while it runs, and starts from it after a crash", async () => {
  let disk = new FaultyDisk();
  let life = await Life.begin(disk, { leafCacheBytes: 100_000 });
  for (let i = 0; i < 60; i++) {
    const put = { key: utf8(`k${i % 50}`), value: VALUES[3] };
    await life.propose(Operation.Put, messageBytes(rpcpb.PutRequestSchema, put));
  }
  await until(async () => (await disk.stat(FILE)) !== undefined);
  disk = disk.kill();
  life = await Life.begin(disk, { leafCacheBytes: 100_000 });
  const { backend } = life;
  const found = await new LeafCache(disk, FILE, SILENT).use(backend, () => countFound(backend));
  expect(found).toBeGreaterThan(0);
  for (let i = 0; i < 50; i++) expect(life.has(`k${i}`), `key ${i}`).toBe(true);
  expect(life.server.state.store.currentRevision).toBe(61);
  expect(life.fatal).toEqual([]);
  await life.server.stop();
});
