// Tests when a member defragments its database automatically, with a fake backend and a manual clock.

import { expect, test } from "vitest";
import { ManualClock } from "#testing";
import { environmentOf } from "../../replica/testkit.js";
import { MaintenanceStatistics } from "../metrics/maintenance-statistics.js";
import { Defragment } from "./defragment.js";

const MEBIBYTE = 1024 * 1024;

class PlayedMember {
  readonly clock = new ManualClock();
  private readonly startedAt = this.clock.now();
  readonly store = { compactedRevision: 5, logSpace: 100 * MEBIBYTE };
  readonly statistics = new MaintenanceStatistics();
  size = 100 * MEBIBYTE;
  rewriteMs = 10_000;
  readonly noSpace = { hasAlarm: false };
  openViews = 0;
  /** What no rewrite gives back. */
  sizeMin = 0;
  /** The moments, in seconds, at which a rewrite began. */
  readonly rewrites: number[] = [];
  readonly task: Defragment;

  constructor() {
    const { store, clock, statistics } = this;
    const backend = {
      sizeOnDisk: () => this.size,
      defragment: () => this.rewrite(),
      viewCount: () => this.openViews,
    };
    const endlessCompaction = { onceFinished: () => {} };
    const leafCache = { discard: async () => {} };
    this.task = new Defragment(
      store,
      backend,
      this.noSpace,
      endlessCompaction,
      leafCache,
      statistics,
      environmentOf(clock),
    );
  }

  async pass(seconds: number): Promise<this> {
    for (let i = 0; i < seconds; i++) {
      this.clock.advance(1000);
      this.task.onTick(this.clock.now());
      await new Promise((resolve) => setImmediate(resolve));
    }
    return this;
  }

  private rewrite(): Promise<void> {
    this.rewrites.push((this.clock.now() - this.startedAt) / 1000);
    return new Promise((resolve) => {
      this.clock.setTimer(this.rewriteMs, () => {
        this.size = Math.max(this.sizeMin, this.store.logSpace);
        resolve();
      });
    });
  }
}

test("rewrites a file that is much larger than the recent peak size of its records", async () => {
  const member = new PlayedMember();
  member.size = 200 * MEBIBYTE;
  await member.pass(50);
  member.store.logSpace = 170 * MEBIBYTE;
  await member.pass(10);
  member.store.logSpace = 100 * MEBIBYTE;
  await member.pass(120);
  expect(member.rewrites).toEqual([]);
  await member.pass(1);
  expect(member.rewrites).toEqual([181]);
  await member.pass(10);
  expect(member.size).toBe(100 * MEBIBYTE);
});

test("reclaims space at once while the member is out of space", async () => {
  const member = new PlayedMember();
  member.noSpace.hasAlarm = true;
  await member.pass(10);
  expect(member.rewrites).toEqual([]);
  member.store.logSpace = 10 * MEBIBYTE;
  await member.pass(20);
  expect(member.rewrites).toEqual([11]);
  expect(member.size).toBe(10 * MEBIBYTE);
});

test("while out of space, retries a fruitless defragmentation once a minute or after deletions", async () => {
  const member = new PlayedMember();
  member.noSpace.hasAlarm = true;
  member.rewriteMs = 1000;
  member.size = 4 * MEBIBYTE;
  member.sizeMin = member.size;
  member.store.logSpace = 2 * MEBIBYTE;
  await member.pass(30);
  expect(member.rewrites).toEqual([1]);
  member.store.logSpace = MEBIBYTE;
  await member.pass(60);
  expect(member.rewrites).toEqual([1, 31, 62]);
});

test("skips a file that is small, or not much larger than its records", async () => {
  const member = new PlayedMember();
  member.size = 120 * MEBIBYTE;
  await member.pass(200);
  member.store.logSpace = MEBIBYTE;
  member.size = 60 * MEBIBYTE;
  await member.pass(200);
  expect(member.rewrites).toEqual([]);
});

test("pauses for four times as long as a rewrite took", async () => {
  const member = new PlayedMember();
  member.rewriteMs = 30_000;
  for (let i = 0; i < 310; i++) {
    member.size = 200 * MEBIBYTE;
    await member.pass(1);
  }
  expect(member.rewrites).toEqual([121, 301]);
});

test("a request waits only briefly for a compaction, and does not share a rewrite that has begun", async () => {
  const member = new PlayedMember();
  const first = member.task.run();
  await member.pass(3);
  const second = member.task.run();
  await member.pass(20);
  await Promise.all([first, second]);
  expect(member.rewrites).toEqual([1, 11]);
});

test("waits while a snapshot is being read", async () => {
  const member = new PlayedMember();
  member.size = 200 * MEBIBYTE;
  member.openViews = 1;
  await member.pass(130);
  expect(member.rewrites).toEqual([]);
  member.openViews = 0;
  await member.pass(60);
  expect(member.rewrites).toEqual([181]);
});
