// Tests automatic compaction over several hours on a manual clock. The revision equals the minute, so the
// compacted revision shows how much history is retained.

import { fromBinary } from "@bufbuild/protobuf";
import { describe, expect, test } from "vitest";
import { type Logger, SILENT, WireWriter } from "#base";
import { EntryOutcome, ErrCompacted, ErrTimeout, type RpcError, rpcpb } from "#proto";
import type { Waiter } from "#replica";
import { ManualClock } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { autoCompact } from "./auto-compact.js";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

class PlayedReplica {
  readonly clock = new ManualClock();
  readonly store = { currentRevision: 1 };
  readonly alarms = { corrupt: false };
  isLeader = true;
  /** `minute: revision` of each compaction. */
  readonly compactions: string[] = [];
  /** What becomes of the next ones. */
  failure: RpcError | undefined;
  rejection: RpcError | undefined;
  minute = 0;
  readonly messages: string[] = [];

  constructor(mode: "periodic" | "revision", retention: number) {
    const { store, clock } = this;
    const note = (message: string): void => void this.messages.push(message);
    const logger: Logger = { ...SILENT, info: note, warn: note };
    const settings = { autoCompactionMode: mode, autoCompactionRetention: retention };
    autoCompact(store, this.alarms, this, environmentOf(clock, settings, { logger })).start?.();
  }

  propose(_operation: unknown, body: Uint8Array, waiter: Waiter): void {
    const { revision } = fromBinary(rpcpb.CompactionRequestSchema, body);
    this.compactions.push(`${this.minute}: ${revision}`);
    if (this.failure !== undefined) return waiter.onFailed(this.failure);
    const outcome = new EntryOutcome(new WireWriter(16));
    outcome.error = this.rejection;
    waiter.onApplied(outcome);
  }

  /** Lets minutes pass; each makes one revision. */
  pass(minutes: number): this {
    for (let i = 0; i < minutes; i++) {
      this.minute++;
      this.clock.advance(MINUTE);
      this.store.currentRevision++;
    }
    return this;
  }
}

describe("mode periodic", () => {
  test("compacts every period to the revision that was current at the period's start", () => {
    const replica = new PlayedReplica("periodic", 10 * MINUTE).pass(40);
    // From the second on the oldest sample is eleven steps old.
    expect(replica.compactions).toEqual(["10: 1", "20: 9", "30: 19", "40: 29"]);
  });

  test("keeps several hours and compacts every hour", () => {
    const replica = new PlayedReplica("periodic", 5 * HOUR).pass(8 * 60);
    expect(replica.compactions).toEqual(["300: 1", "360: 54", "420: 114", "480: 174"]);
  });

  test("proposes nothing under a CORRUPT alarm, and catches up afterwards", () => {
    const replica = new PlayedReplica("periodic", 10 * MINUTE);
    replica.alarms.corrupt = true;
    expect(replica.pass(15).compactions).toEqual([]);
    replica.alarms.corrupt = false;
    expect(replica.pass(1).compactions).toEqual(["16: 5"]);
  });

  test("compacts nothing twice", () => {
    const replica = new PlayedReplica("periodic", 10 * MINUTE).pass(5);
    for (let i = 0; i < 60; i++) replica.clock.advance(MINUTE);
    const before = replica.compactions.length;
    for (let i = 0; i < 60; i++) replica.clock.advance(MINUTE);
    expect(replica.compactions.length).toBe(before);
  });

  test("retries at the next step after a failure, and treats 'compacted' as success", () => {
    const replica = new PlayedReplica("periodic", 10 * MINUTE).pass(19);
    replica.failure = ErrTimeout;
    replica.pass(2);
    replica.failure = undefined;
    replica.rejection = ErrCompacted;
    replica.pass(12);
    expect(replica.compactions).toEqual(["10: 1", "20: 9", "21: 10", "22: 11", "32: 21"]);
  });

  test("keeps sampling while another member leads", () => {
    const replica = new PlayedReplica("periodic", 10 * MINUTE);
    replica.isLeader = false;
    replica.pass(25);
    expect(replica.compactions).toEqual([]);
    replica.isLeader = true;
    replica.pass(2);
    expect(replica.compactions).toEqual(["26: 15"]);
  });
});

describe("mode revision", () => {
  test("keeps the newest revisions, every five minutes", () => {
    const replica = new PlayedReplica("revision", 7).pass(20);
    expect(replica.compactions).toEqual(["10: 3", "15: 8", "20: 13"]);
  });
});

// Tools and alerts look for etcd's words.
test.each(["periodic", "revision"] as const)("mode %s: logs what etcd logs", (mode) => {
  const replica = new PlayedReplica(mode, mode === "periodic" ? 5 * MINUTE : 1).pass(5);
  replica.failure = ErrTimeout;
  replica.pass(5);
  expect(replica.messages.slice(0, 4)).toEqual([
    `starting auto ${mode} compaction`,
    `completed auto ${mode} compaction`,
    `starting auto ${mode} compaction`,
    `failed auto ${mode} compaction`,
  ]);
});
