// Tests the reserve where the data and the written directory have different device numbers.

import { existsSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, expect, test } from "vitest";
import { DataReserve } from "./data-reserve.js";

/** Linux has a file system of its own there. */
const OTHER = "/dev/shm";
const LOW = { blocks: 1000, bavail: 50, bsize: 1, ffree: 7 };

describe.runIf(existsSync(OTHER) && statSync(OTHER).dev !== statSync(tmpdir()).dev)(
  "on another device",
  () => {
    function reserveWith(own: typeof LOW | Error, ofData: typeof LOW | Error): DataReserve {
      const spaceOf = async (path: string): Promise<typeof LOW> => {
        const space = path === OTHER ? own : ofData;
        if (space instanceof Error) throw space;
        return space;
      };
      return new DataReserve(OTHER, { dataDirectories: [tmpdir()], remedy: "", spaceOf });
    }

    test("the reserve applies if both report the same free space, as two subvolumes do", async () => {
      for (const device of [undefined, statSync(OTHER).dev])
        await expect(reserveWith(LOW, LOW).check(1, device)).rejects.toThrow("same file system");
    });

    test.each([
      ["the data has other free space", LOW, { ...LOW, bavail: 51 }],
      ["the data has the same free space, but other free inodes", LOW, { ...LOW, ffree: 8 }],
      ["its free space is unknown", new Error("ENOSYS"), LOW],
      ["that of the data is unknown", LOW, new Error("ENOSYS")],
    ])("a file system can be filled if %s", async (_, own, ofData) => {
      await expect(reserveWith(own, ofData).check(1)).resolves.toBeUndefined();
    });
  },
);
