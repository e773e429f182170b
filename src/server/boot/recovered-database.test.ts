// Tests that a start makes the last step of a killed `etcdutl recover` durable.

import { expect, test } from "vitest";
import { SeededRandom } from "#base";
import { FaultyDisk } from "../../sim/disk/faulty-disk.js";
import type { MemberFiles, MemberLog } from "./open-files.js";
import { installRecovered, RECOVERED_DATABASE } from "./recovered-database.js";

test("a power loss after the start does not bring back the recovered database", async () => {
  const disk = new FaultyDisk();
  await disk.makeDirectory("/snap");
  await (await disk.open(`/snap/${RECOVERED_DATABASE}`, "w+")).close();
  for (const path of ["/", "/snap"]) await disk.syncDirectory(path);
  await disk.rename(`/snap/${RECOVERED_DATABASE}`, "/snap/db");
  const files = { disk, dataDir: { snapDirectory: "/snap" } } as unknown as MemberFiles;
  await installRecovered(files, {} as MemberLog);
  for (let seed = 1; seed <= 20; seed++)
    expect(await disk.clone().crash(new SeededRandom(seed)).list("/snap")).toEqual(["db"]);
});
