// Compares a real member's log with its archive, which stores some entries in another form.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { utf8 } from "#base";
import { Etcd } from "#embed";
import { Entry, Operation } from "#proto";
import { parseRecord, proposeOwn } from "#server";
import { freePort, until } from "#testing";
import { withoutToken } from "../archive/member-log.js";
import { inventoryOf } from "../replay/index.js";
import { openStore } from "../store/index.js";
import { entriesAfter, listForRecovery } from "./backups.js";

test("the archive continues a log that ends in any kind of entry, but not another log", async () => {
  const root = mkdtempSync(join(tmpdir(), "etcd-last-entry-"));
  const backupDir = join(root, "backups");
  mkdirSync(backupDir);
  const ports = { listenClientUrls: ["http://127.0.0.1:0"], listenPeerUrls: ["http://127.0.0.1:0"] };
  const member = await Etcd.start({
    dataDir: join(root, "data"),
    backupDir,
    backupContinuous: true,
    ...ports,
  });
  onTestFinished(() => member.stop().then(() => rmSync(root, { recursive: true })));
  await expect.poll(async () => (await inventoryOf(backupDir)).histories[0]?.spans.length).toBe(1);
  const { booted, replica, history } = member["server"];
  const first = replica.appliedIndex + 1;
  await member.client().cluster.add([`http://127.0.0.1:${await freePort()}`], { learner: true });
  // Most of these requests fail when they are applied, which does not change how they are archived.
  const fields = { key: utf8("k"), ver: "3.7.0", memberID: booted.localId, memberAttributes: { name: "m" } };
  for (const operation of Object.values<Parameters<typeof proposeOwn>[1]>(Operation))
    proposeOwn(replica, operation, fields);
  await until(() => replica.appliedIndex >= first + Object.keys(Operation).length);
  await member.client().kv.put("late", "v");
  const wal = replica.node.committedEntries(first, replica.appliedIndex + 1, 1 << 20);
  expect(wal.filter((entry) => withoutToken(entry) !== entry)).toHaveLength(1);
  await member.stop();

  const backups = await listForRecovery(openStore(backupDir), []);
  const indexesAfter = async (last: Entry): Promise<number[]> => {
    const found: number[] = [];
    for await (const { index } of entriesAfter(backups, parseRecord(history.claim)!, last.index, [last]))
      found.push(index);
    return found;
  };
  for (const last of wal.slice(0, -1)) {
    expect(await indexesAfter(last), `entry ${last.index}`).toContain(wal.at(-1)!.index);
    expect(await indexesAfter(new Entry(last.term + 1, last.index, last.type, last.data))).toEqual([]);
  }
});
