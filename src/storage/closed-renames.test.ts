// Tests that files are closed before they are renamed, which Windows drives under WSL and Docker Desktop require.

import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { SILENT } from "#base";
import { openDescriptors } from "#testing";
import { JoinFile } from "../server/auto-join/join-file.js";
import { BboltBackend } from "./backend/bbolt-backend.js";
import { NodeDisk } from "./disk/index.js";
import { entry, METADATA } from "./wal/testkit.js";
import { Wal } from "./wal/wal.js";

class WindowsDrive extends NodeDisk {
  override async rename(from: string, to: string): Promise<void> {
    expect(openDescriptors(from)).toEqual([]);
    await super.rename(from, to);
  }
}

describe.runIf(process.platform === "linux")("nothing is open when it is renamed", () => {
  const disk = new WindowsDrive();
  let root = "";
  beforeEach(() => {
    root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "closed-renames-")));
  });
  afterEach(() => fs.rmSync(root, { recursive: true }));

  test("the first WAL segment and later ones", async () => {
    const wal = await Wal.create(disk, `${root}/wal`, METADATA, { segmentBytes: 4096 });
    for (const index of [1, 2, 3]) await wal.save(undefined, [entry(index, 1, 4096)]);
    await wal.close();
    expect(fs.readdirSync(`${root}/wal`).filter((name) => name.endsWith(".wal")).length).toBeGreaterThan(1);
  });

  test("a new database, and the leader's snapshot", async () => {
    const backend = await BboltBackend.open({ disk, path: `${root}/db` });
    fs.copyFileSync(`${root}/db`, `${root}/snapshot`);
    await backend.replaceWith(`${root}/snapshot`).finally(() => backend.close());
    expect(fs.readdirSync(root)).toEqual(["db"]);
  });

  test("the data that --auto-join moves aside", async () => {
    const file = new JoinFile(disk, { name: "m1", dataDir: root, walDir: "" }, SILENT);
    await file.moveAside({
      reservedId: 7n,
      founders: [],
      wasAdded: false,
      hasSeenCluster: true,
      movingTo: "outdated-1",
      owner: null,
      rivals: [],
    });
    expect(fs.readdirSync(`${root}/member/outdated-1/snap`)).toEqual(["db"]);
  });
});
