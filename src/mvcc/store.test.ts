// Compares the store with the simulation's model, using random requests and the real codecs. Responses,
// errors and revisions must be equal, also during incremental compactions, after crashes, and on a second
// member on which no client is waiting. Writes pause after every key or two, and nothing of them may show then.

import { toBinary } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { type Random, runSteps, SeededRandom, type Steps, utf8, WireWriter } from "#base";
import {
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  type RequestOp,
  type RpcError,
  rpcpb,
} from "#proto";
import { seeds } from "#testing";
import { kvOp } from "../sim/check/entries.js";
import { type LoggedOp, Model, Rejection } from "../sim/check/model.js";
import type { RangeOp } from "../sim/history.js";
import { decodeResult } from "../sim/results.js";
import { CompactionProgress } from "./compaction.js";
import { type ApplyResult, Store } from "./store.js";
import { applyDeleteRange, applyTxn } from "./testing/at-once.js";
import { TestBackend } from "./testing/memory-backend.js";
import { RandomRequests } from "./testing/random-requests.js";
import { parseTxn } from "./testing/requests.js";
import { TestLeases } from "./testing/session.js";
import { checkDelete, checkPut, checkRange, checkTxn } from "./validate.js";

const KEYS = ["a", "b", "c", "aa", "ab", "ab\0", "b/", "z\u007f"].map(utf8);
const LEASES = [1n, 2n, -3n];

/** Looks at the keys in every way that the index offers. */
const PROBE = parseTxn(["if a z lease = 0", "then", "  get a z", "  get a z count", "else", "  get a z"]);

/** A store with all that it needs. */
class Member {
  backend = new TestBackend();
  leases = new TestLeases();
  steps = 0;
  store = this.open();
  events: string[] = [];

  grant(lease: bigint): void {
    this.leases.keys.set(lease, new Set());
  }

  restart(): void {
    this.backend = this.backend.clone();
    for (const keys of this.leases.keys.values()) keys.clear();
    this.store = this.open();
  }

  compactSome(random: Random): void {
    for (let n = random.below(6); n > 0; n--) this.store.compactionStep(1 + random.below(20));
  }

  compactAll(): void {
    while (this.store.compactionStep(7) !== CompactionProgress.Idle);
  }

  /** Runs a write, with readers and compaction between its steps, and with a reader that outlasts it. */
  write(steps: Steps<ApplyResult>): ApplyResult {
    const { store } = this;
    const before = this.observe();
    const slowOut = new WireWriter();
    const slow = store.readTxn(PROBE, slowOut);
    slow.next();
    let step = steps.next();
    for (; !step.done; step = steps.next()) {
      store.compactionStep(2);
      if (this.steps % 3 === 0) expect(this.observe()).toBe(before);
    }
    const result = { ...step.value };
    runSteps(slow);
    expect(slowOut.view().join()).toBe(before.split(" ")[0]);
    return result;
  }

  private observe(): string {
    const { store } = this;
    const out = new WireWriter();
    applyTxn(store, PROBE, out);
    const hash = store.hashKv(0);
    hash.step(Number.POSITIVE_INFINITY);
    store.readEventsFrom(store.currentRevision + 1, () => expect.unreachable("a record is in the future"));
    return [
      out.view().join(),
      hash.result?.hash,
      store.currentRevision,
      store.keyCount,
      this.events.length,
    ].join(" ");
  }

  private open(): Store {
    const store = new Store(this.backend, { leases: this.leases, stepKeys: () => 1 + (this.steps++ % 2) });
    store.publishTo({
      wantsEvents: true,
      onEvents: ({ revision, events }) => {
        for (const { type, key, kv } of events) {
          this.events.push(`${revision} ${type} ${key.join()} ${kv.join()}`);
        }
      },
    });
    store.restore();
    return store;
  }
}

class Differential {
  readonly model = new Model(1);
  readonly member = new Member();
  /** Applies the same entries, with no request waiting for the results. */
  readonly silent = new Member();
  rejections = 0;
  private events = 0;

  private readonly requests: RandomRequests;

  constructor(readonly random: Random) {
    for (const lease of LEASES) this.grant(lease);
    this.requests = new RandomRequests(random, { keys: KEYS, leases: [...LEASES, 999n], isExact: true });
  }

  grant(lease: bigint): void {
    this.apply({ type: "leaseGrant", id: lease, ttl: 1 });
    this.member.grant(lease);
    this.silent.grant(lease);
  }

  step(): void {
    const { random, model, requests } = this;
    requests.revision = model.revision;
    requests.compacted = Math.max(0, model.compactRevision);
    const kind = random.below(100);
    if (kind < 30) this.range();
    else if (kind < 55) this.put();
    else if (kind < 65) this.delete();
    else if (kind < 92) this.txn();
    else if (kind < 94) this.compact();
    else if (kind < 96) this.revoke();
    else if (kind < 98) this.compactSome();
    else this.restart();
  }

  private range(): void {
    const req = this.requests.range();
    const hot = decodeRangeRequest(toBinary(rpcpb.RangeRequestSchema, req));
    const out = new WireWriter();
    const paused = new WireWriter();
    const error = checkRange(hot);
    if (error !== undefined) return;
    const reader = this.member.store.openRange(hot, paused);
    const real = this.member.store.range(hot, out);
    this.compare(hot, real, out);
    expect(reader.error).toBe(real);
    if (real !== undefined) return;
    while (!reader.step(1 + this.random.below(3), 40));
    expect([...paused.view()], JSON.stringify(hot)).toEqual([...out.view()]);
  }

  private put(): void {
    const req = this.requests.put();
    const hot = decodePutRequest(toBinary(rpcpb.PutRequestSchema, req));
    if (checkPut(hot) !== undefined) return;
    const out = new WireWriter();
    const { error } = this.member.store.applyPut(hot, out);
    expect(this.silent.store.applyPut(hot, undefined).error).toBe(error);
    this.compare(hot, error, out);
  }

  private delete(): void {
    const req = this.requests.delete();
    const hot = decodeDeleteRangeRequest(toBinary(rpcpb.DeleteRangeRequestSchema, req));
    if (checkDelete(hot) !== undefined) return;
    const out = new WireWriter();
    const { error, deleted } = this.member.write(this.member.store.deleteRange(hot, out));
    expect(applyDeleteRange(this.silent.store, hot, undefined).deleted).toBe(deleted);
    this.compare(hot, error, out);
  }

  private txn(): void {
    const req = this.requests.txn(3);
    const hot = decodeTxnRequest(toBinary(rpcpb.TxnRequestSchema, req));
    if (hot === undefined || checkTxn(hot, 128) !== undefined) return;
    const out = new WireWriter();
    const { error, succeeded } = this.member.write(this.member.store.txn(hot, out));
    const silent = applyTxn(this.silent.store, hot, undefined);
    expect(silent.error).toBe(error);
    expect(silent.succeeded).toBe(succeeded);
    this.compare(hot, error, out);
  }

  private compact(): void {
    const revision = this.model.revision + 1 - this.random.below(12);
    const error = this.member.store.compact(revision);
    expect(this.silent.store.compact(revision)).toBe(error);
    expect(this.apply({ type: "compact", revision, physical: false }).error).toBe(error?.message);
  }

  private revoke(): void {
    const lease = this.requests.pick(LEASES);
    const keys = this.keysOf(lease).map(utf8);
    for (const member of [this.member, this.silent]) {
      member.write(member.store.deleteKeys(member === this.silent ? keys.toReversed() : keys));
      member.leases.keys.delete(lease);
    }
    this.apply({ type: "leaseRevoke", id: lease });
    this.grant(lease);
  }

  private compactSome(): void {
    this.member.compactSome(this.random);
    this.silent.compactSome(this.random);
  }

  private restart(): void {
    (this.random.below(2) === 0 ? this.member : this.silent).restart();
  }

  private compare(request: RequestOp, error: RpcError | undefined, out: WireWriter): void {
    const op = kvOp(request);
    const rejection = op.type === "range" ? this.refusalOf(op) : undefined;
    const expected = rejection === undefined ? this.apply(op) : { result: undefined, error: rejection };
    expect(error?.message).toBe(expected.error);
    if (error !== undefined) this.rejections++;
    // The server adds the header.
    else expect(decodeResult(op, out.view())).toEqual({ ...expected.result, revision: 0 });
    expect(this.member.store.currentRevision).toBe(this.model.revision);
    expect(this.silent.store.currentRevision).toBe(this.model.revision);
    expect(this.member.store.compactedRevision).toBe(this.model.compactRevision);
  }

  private apply(op: LoggedOp): ReturnType<Model["apply"]> {
    const outcome = this.model.apply(op);
    this.events += this.model.lastEvents.length;
    return outcome;
  }

  /** The model's log has no reads that a member rejects. */
  private refusalOf({ revision }: RangeOp): string | undefined {
    if (revision > this.model.revision) return Rejection.FutureRev;
    return revision > 0 && revision < this.model.compactRevision ? Rejection.Compacted : undefined;
  }

  private keysOf(lease: bigint): string[] {
    return [...(this.model.leases.get(lease)?.keys ?? [])].sort();
  }

  /** Both members hold the same, and what the model says. */
  finish(): void {
    const { member, silent, model } = this;
    expect(this.hash(member)).toEqual(this.hash(silent));
    member.compactAll();
    silent.compactAll();
    expect(this.hash(member)).toEqual(this.hash(silent));
    expect(member.backend.equals(silent.backend)).toBe(true);
    expect(member.events).toEqual(silent.events);
    expect(member.events.length).toBe(this.events);
    expect(leaseText(member)).toEqual(leaseText(silent));
    for (const [lease, { keys }] of model.leases) expect(member.leases.keys.get(lease)?.size).toBe(keys.size);
    const before = this.hash(member);
    member.restart();
    expect(this.hash(member)).toEqual(before);
    expect(leaseText(member)).toEqual(leaseText(silent));
    expect(member.store.keyCount).toBe(silent.store.keyCount);
  }

  private hash({ store }: Member) {
    const reader = store.hashKv(0);
    while (!reader.step(1 + this.random.below(50)));
    return reader.result;
  }
}

function leaseText({ leases }: Member): string[] {
  return [...leases.keys].map(([id, keys]) => `${id}: ${[...keys].sort()}`).sort();
}

describe("the store matches the model", () => {
  test.each(seeds(1, 2))("seed %i", (seed) => {
    const both = new Differential(new SeededRandom(seed));
    for (let n = 0; n < 1500; n++) both.step();
    both.finish();
    expect(both.rejections).toBeGreaterThan(20);
  });
});
