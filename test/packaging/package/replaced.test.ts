// A package is often upgraded long before its member is restarted. The member must then run none of the new
// files, and miss none of the old ones. Removing the whole package shows both.

import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { newMember } from "../../support/index.js";

const ROOT = resolve(import.meta.dirname, "../../..");

test("a member loads code and starts threads after its package has been removed", async () => {
  const directory = mkdtempSync(join(tmpdir(), "etcd-test-replaced-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [installed, backups] = [join(directory, "package"), join(directory, "backups")];
  const filter = (path: string): boolean => !path.endsWith("compiled");
  for (const path of ["bin", "dist/bundle"])
    cpSync(join(ROOT, path), join(installed, path), { recursive: true, filter });
  symlinkSync(join(ROOT, "node_modules"), join(installed, "node_modules"));
  mkdirSync(backups);
  await using member = await newMember({ command: [process.execPath, join(installed, "bin/etcd")] }, [
    `--backup-dir=${backups}`,
    "--backup-interval=1s",
    `--backup-recipients=${await identityToRecipient(await generateX25519Identity())}`,
  ]).start();
  // A thread may be saving its code cache there.
  rmSync(installed, { recursive: true, maxRetries: 5 });

  // WebSockets need another npm package, which is missing until the upgrade has finished.
  const [error] = await once(new WebSocket(`ws://${member.endpoint}/v3/watch`), "error");
  expect(error.message).toContain("503");

  const post = async (path: string, body: object): Promise<void> => {
    const response = await fetch(`${member.clientUrl}/v3/${path}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
    expect(response.status, await response.text()).toBe(200);
  };
  // A database of this size is committed by a thread.
  for (let i = 0; i < 3; i++) await post("kv/put", { key: "aw==", value: "AAAA".repeat(300_000) });
  await post("maintenance/hash", {});
  await post("kv/compaction", { revision: 4, physical: true });
  await post("maintenance/defragment", {});
  const saved = (): number => readdirSync(backups).filter((name) => name.endsWith(".age")).length;
  const before = saved();
  await expect.poll(saved, { timeout: 60_000 }).toBeGreaterThan(before + 1);
  expect(member.log).not.toMatch(/ENOENT|Cannot find module/);
});
