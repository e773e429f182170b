// Tests when a NOSPACE alarm is cleared automatically.

import { fromBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { DiskError, SILENT } from "#base";
import { ErrDiskBehind, rpcpb } from "#proto";
import { Quota, type Replica, type Waiter } from "#replica";
import { Alarms, AlarmType, type State } from "#state";
import type { Verdict } from "./full-disk.js";
import { NoSpace } from "./no-space.js";

const LOCAL = 1n;
const OTHER = 2n;

/** A member with a quota of 100 bytes that applies at once what it proposes, while it has a leader. */
class PlayedMember {
  size = 100;
  hasLeader = true;
  isOverrun = false;
  proposals = 0;
  verdict: Verdict = "needed";
  /** Segments that the disk has room for. */
  room = 0;
  readonly log = {
    spaceProblem: undefined as unknown,
    retrySpace: (needsReserve: boolean) => {
      if (this.room < (needsReserve ? 2 : 1)) {
        if (!needsReserve) this.log.spaceProblem = new DiskError("ENOSPC", "write", "wal/0.tmp");
      } else this.log.spaceProblem = undefined;
    },
  };
  readonly removed = new Set<bigint>();
  readonly counters = { puts: 0 };
  readonly alarms = new Alarms({ put() {}, delete() {}, scan() {} });
  private readonly task: NoSpace;
  private seconds = 0;

  /** @param hadAlarm when it was stopped: the alarm is in the log */
  constructor(hadAlarm = false) {
    const quota = new Quota(100, { sizeOnDisk: () => this.size, sizeInUse: () => this.size });
    const replica = {
      localId: LOCAL,
      isLeader: true,
      hasAppliedInTerm: true,
      propose: this.apply.bind(this),
      quota,
    } as unknown as Replica;
    const { log, alarms, removed } = this;
    const members = { isRemoved: (id: bigint) => removed.has(id) };
    const state = { alarms, members, store: this } as unknown as State;
    this.task = new NoSpace(state, replica, log, this, SILENT);
    if (hadAlarm) this.alarms.activate(LOCAL, AlarmType.NOSPACE);
    this.task.onTick(0);
  }

  put(cost = 10): boolean {
    return this.task.rejection(cost) === undefined;
  }

  pass(seconds: number): this {
    for (let i = 0; i < seconds; i++) this.task.onTick(++this.seconds * 1000);
    return this;
  }

  private apply(_field: number, body: Uint8Array, waiter: Waiter): void {
    this.proposals++;
    if (this.isOverrun) return waiter.onFailed(ErrDiskBehind);
    if (!this.hasLeader) return;
    const { memberID, action } = fromBinary(rpcpb.AlarmRequestSchema, body);
    if (action === rpcpb.AlarmRequest_AlarmAction.ACTIVATE) this.alarms.activate(memberID, AlarmType.NOSPACE);
    else this.alarms.deactivate(memberID, AlarmType.NOSPACE);
    waiter.onApplied({} as never);
  }
}

test("the alarm clears two seconds after a smaller file leaves a fifth of the quota free", () => {
  const member = new PlayedMember();
  expect(member.put()).toBe(false);
  expect(member.pass(100).alarms.noSpace).toBe(true);
  member.size = 81;
  expect(member.pass(100).alarms.noSpace).toBe(true);
  member.size = 80;
  expect(member.pass(2).alarms.noSpace, "for scripts that disarm it").toBe(true);
  expect(member.pass(1).alarms.noSpace).toBe(false);
  expect(member.put()).toBe(true);
});

test("clearing the alarm is proposed only once while there is no leader", () => {
  const member = new PlayedMember();
  expect(member.put()).toBe(false);
  member.pass(1).size = 80;
  member.hasLeader = false;
  const { proposals } = member;
  expect(member.pass(100).proposals).toBe(proposals + 1);
});

test("an alarm that was raised while there was free space stays for a minute", () => {
  const member = new PlayedMember();
  member.size = 70;
  expect(member.put(40)).toBe(false);
  expect(member.pass(60).alarms.noSpace).toBe(true);
  expect(member.pass(1).alarms.noSpace).toBe(false);
});

test("an alarm from before a restart clears soon if the new quota is large enough", () => {
  const member = new PlayedMember(true);
  member.size = 100;
  expect(member.pass(100).alarms.noSpace).toBe(true);
  const enlarged = new PlayedMember(true);
  enlarged.size = 80;
  expect(enlarged.pass(3).alarms.noSpace).toBe(false);
});

test("another member's alarm stays, and one for a full disk stays until the disk has free space", () => {
  const member = new PlayedMember();
  member.size = 10;
  member.alarms.activate(OTHER, AlarmType.NOSPACE);
  expect(member.pass(100).alarms.noSpace).toBe(true);
  expect(member.put(), "it would fill the other's log").toBe(false);
  member.alarms.deactivate(OTHER, AlarmType.NOSPACE);
  member.alarms.activate(LOCAL, AlarmType.NOSPACE);
  member.log.spaceProblem = new DiskError("ENOSPC", "write", "wal/0.tmp");
  expect(member.pass(100).alarms.noSpace).toBe(true);
  member.log.spaceProblem = undefined;
  expect(member.pass(3).alarms.noSpace).toBe(false);
});

test("the leader clears the alarm of a member that was removed with its full disk", () => {
  const member = new PlayedMember();
  member.size = 10;
  member.alarms.activate(OTHER, AlarmType.NOSPACE);
  member.removed.add(OTHER);
  expect(member.pass(1).alarms.noSpace).toBe(false);
  expect(member.put()).toBe(true);
});

test("a full disk rejects growth before it is proposed, as long as the alarm is active", () => {
  const member = new PlayedMember();
  member.size = 10;
  member.log.spaceProblem = new DiskError("ENOSPC", "write", "wal/0.tmp");
  expect(member.put()).toBe(true);
  expect(member.pass(1).alarms.noSpace).toBe(true);
  expect(member.put()).toBe(false);
  expect(member.put(0)).toBe(true);
  member.alarms.deactivate(LOCAL, AlarmType.NOSPACE);
  expect(member.put()).toBe(true);
});

test("a disarmed alarm returns while the disk is full, and clears by itself once there is free space", () => {
  const member = new PlayedMember();
  member.size = 10;
  member.log.spaceProblem = new DiskError("ENOSPC", "write", "wal/0.tmp");
  for (let i = 0; i < 3; i++) {
    expect(member.pass(2).alarms.noSpace).toBe(true);
    member.alarms.deactivate(LOCAL, AlarmType.NOSPACE);
  }
  expect(member.pass(2).alarms.noSpace).toBe(true);
  member.room = 1;
  expect(member.pass(100).alarms.noSpace).toBe(true);
  member.alarms.deactivate(LOCAL, AlarmType.NOSPACE);
  expect(member.pass(100).alarms.noSpace, "with room for one segment").toBe(false);
  member.room = 0;
  member.log.spaceProblem = new DiskError("ENOSPC", "write", "wal/1.tmp");
  expect(member.pass(1).alarms.noSpace).toBe(true);
  member.room = 2;
  expect(member.pass(4).alarms.noSpace).toBe(false);
});

test("a member whose clients write through others raises the alarm when their writes make it outgrow its quota", () => {
  const member = new PlayedMember();
  member.size = 90;
  member.counters.puts++;
  expect(member.pass(1).alarms.noSpace).toBe(false);
  member.size = 101;
  expect(member.pass(1).alarms.noSpace, "without a write").toBe(false);
  member.counters.puts++;
  expect(member.pass(1).alarms.isActive(LOCAL, AlarmType.NOSPACE)).toBe(true);
});

test("a full disk raises the alarm only while the quorum depends on this member", () => {
  const member = new PlayedMember();
  member.size = 10;
  member.log.spaceProblem = new DiskError("ENOSPC", "write", "wal/0.tmp");
  const alarms = (["unknown", "spared", "needed", "unknown", "spared", "needed"] as const).map((verdict) => {
    member.verdict = verdict;
    return member.pass(4).alarms.noSpace;
  });
  expect(alarms).toEqual([false, false, true, true, false, true]);
});

test("an alarm that cannot be proposed is retried with a backoff", () => {
  const member = new PlayedMember();
  member.isOverrun = true;
  for (let second = 0; second < 60; second++) expect(member.pass(1).put()).toBe(false);
  expect(member.proposals).toBeLessThan(20);
  member.isOverrun = false;
  expect(member.pass(5).put()).toBe(false);
  expect(member.alarms.noSpace).toBe(true);
});

test("the quota raises the alarm whatever the other members have", () => {
  const member = new PlayedMember();
  member.verdict = "spared";
  expect(member.put()).toBe(false);
  expect(member.pass(100).alarms.noSpace).toBe(true);
});
