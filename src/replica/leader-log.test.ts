import { expect, test } from "vitest";
import { SILENT } from "#base";
import { NO_MEMBER } from "#proto";
import { LeaderLog } from "./leader-log.js";

test("every leader change is logged", () => {
  const lines: string[] = [];
  const log = new LeaderLog(0xa1n, { ...SILENT, info: (text) => void lines.push(text) });
  const isNew = [
    log.note(NO_MEMBER, 1),
    log.note(0xb2n, 2),
    log.note(0xb2n, 2),
    log.note(0xa1n, 3),
    log.note(NO_MEMBER, 3),
    log.note(0xa1n, 4),
  ];
  expect(isNew).toEqual([false, true, false, true, false, true]);
  expect(lines).toEqual([
    "raft.node: a1 elected leader b2 at term 2",
    "raft.node: a1 changed leader from b2 to a1 at term 3",
    "raft.node: a1 lost leader a1 at term 3",
    "raft.node: a1 elected leader a1 at term 4",
  ]);
});
