// Tests the writes and fsyncs with which a segment is created, repaired and removed.

import { describe, expect, test } from "vitest";
import { DiskError, type DiskFile } from "#base";
import { recordingLogger } from "#testing";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import { writeFile } from "../testkit.js";
import { createFilled, removeSegment, repairTail } from "./segment-file.js";
import { state } from "./testkit.js";

const MIB = 1 << 20;
const PATH = "/segment";

/** Returns a disk on which all changes to the segment are only recorded. It claims to have `size` bytes. */
function recordingDisk(size = 0) {
  const disk = new FaultyDisk();
  const calls: string[] = [];
  const recorded: Partial<DiskFile> = {
    write: async (at, bytes) => void calls.push(`write ${at}+${bytes.length}`),
    truncate: async (to) => void calls.push(`truncate ${to}`),
    datasync: async () => void calls.push("datasync"),
    sync: async () => void calls.push("sync"),
    size: async () => size,
  };
  const open = disk.open.bind(disk);
  disk.open = async (path, mode) => Object.assign(await open(path, mode), path === PATH ? recorded : {});
  return { disk, calls };
}

describe("a new segment", () => {
  test.each([
    [100_000, true, ["write 0+65536", "write 65536+34464", "sync"]],
    [65_536, false, ["write 0+65536"]],
  ])("of %i bytes is filled in buffered writes of 64 KiB (fsync: %s)", async (bytes, sync, expected) => {
    const { disk, calls } = recordingDisk();
    await createFilled(disk, PATH, bytes, sync);
    expect(calls).toEqual(expected);
  });

  test("is filled in direct writes of 1 MiB, with an fdatasync after every fourth", async () => {
    const { disk, calls } = recordingDisk();
    const openDirect = async (path: string) => Object.assign(await disk.open(path, "r+"), { isDirect: true });
    await createFilled(Object.assign(disk, { openDirect }), PATH, 5 * MIB, true);
    const writes = [0, 1, 2, 3, 4].map((i) => `write ${i * MIB}+${MIB}`);
    expect(calls).toEqual([...writes.slice(0, 4), "datasync", writes[4], "sync"]);
  });

  test.each([
    [true, true, ["sync"]],
    [true, false, ["write 0+100", "sync"]],
    [undefined, true, ["write 0+100", "sync"]],
  ])(
    "gets no zeros only if fallocate is allowed (%s) and succeeds (%s)",
    async (mayAllocate, succeeds, expected) => {
      const { disk, calls } = recordingDisk();
      await createFilled(
        Object.assign(disk, { allocate: async () => succeeds }),
        PATH,
        100,
        true,
        mayAllocate,
      );
      expect(calls).toEqual(expected);
    },
  );
});

describe("a repair", () => {
  /** Repairs a segment of 4096 bytes, whose records end at offset 100. */
  async function repair({ tail = "", torn = false, fullAt = 4096, copyFailure = "" }) {
    const { disk, calls } = recordingDisk();
    const { logger, lines } = recordingLogger();
    const file = await disk.open(PATH, "w+");
    file.writeSync(0, Buffer.from(`${"r".repeat(100)}${tail}`.padEnd(4096, "\0")));
    disk.plan = ({ kind }) => (kind === "write" && copyFailure !== "" ? { fail: copyFailure } : {});
    await repairTail(disk, file, { offset: 100, fileBytes: 4096, crc: 0, torn }, state(1, 0), fullAt, logger);
    return { calls, lines };
  }

  test("of an intact segment writes its end again, and logs nothing", async () => {
    expect(await repair({})).toEqual({ calls: ["write 0+100", "sync"], lines: [] });
  });

  test("fills up a segment that is too short, with an fdatasync after every 4 MiB", async () => {
    const { calls } = await repair({ fullAt: 4096 + 4 * MIB });
    expect([calls[2], ...calls.slice(-3)]).toEqual([
      "write 4096+65536",
      `write ${4096 + 4 * MIB - 65_536}+65536`,
      "datasync",
      "sync",
    ]);
  });

  test.each([
    ["bytes after the end", { tail: "\0\0x" }, 3],
    ["a torn record", { torn: true }, 0],
  ])("replaces %s by zeros, and logs where the copy is", async (_, fault, discarded) => {
    expect(await repair(fault)).toEqual({
      calls: ["truncate 100", "write 0+100", "sync", "write 100+3996", "sync"],
      lines: [
        ["warn", "repairing", { path: PATH, offset: 100, "discarded-bytes": discarded }],
        ["warn", "repaired", { path: PATH, "broken-path": `${PATH}.broken` }],
      ],
    });
  });

  test("does without the copy only if the disk is full", async () => {
    const error = new DiskError("ENOSPC", "write", `${PATH}.broken`);
    expect((await repair({ torn: true, copyFailure: "ENOSPC" })).lines.slice(1)).toEqual([
      ["warn", "no space for a copy of the broken file; repairing without one", { path: PATH, error }],
      ["warn", "repaired", { path: PATH }],
    ]);
    await expect(repair({ torn: true, copyFailure: "EIO" })).rejects.toThrow("EIO");
  });

  test("writes a long end again in pieces of 1 MiB", async () => {
    const { disk, calls } = recordingDisk();
    const file = Object.assign(await disk.open(PATH, "w+"), {
      read: async (_: number, length: number) => ({ length }),
    });
    const end = { offset: 21 * MIB, fileBytes: 21 * MIB, crc: 0, torn: false };
    await repairTail(disk, file, end, state(1, 0), 21 * MIB, recordingLogger().logger);
    expect(calls).toEqual([...Array.from({ length: 20 }, (_, i) => `write ${(i + 1) * MIB}+${MIB}`), "sync"]);
  });
});

test("the space of a removed segment is freed in steps of 16 MiB", async () => {
  const { disk, calls } = recordingDisk(48 * MIB);
  await writeFile(disk, PATH);
  calls.length = 0;
  await removeSegment(disk, "", "segment");
  expect(calls).toEqual([`truncate ${32 * MIB}`, "datasync", `truncate ${16 * MIB}`, "datasync"]);
});

test("the removal of a segment that is gone fails with the disk's error", async () => {
  await expect(removeSegment(new FaultyDisk(), "", "segment")).rejects.toMatchObject({ code: "ENOENT" });
});
