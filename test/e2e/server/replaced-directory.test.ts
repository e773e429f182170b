// Puts other data in the place of a running member's data directory, as a volume that is mounted late does, or
// a restore before the member has been stopped. The member must leave those files unchanged.

import { createHash } from "node:crypto";
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { Client } from "#client";
import { newMember } from "../../support/index.js";

const root = mkdtempSync(join(tmpdir(), "etcd-replaced-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function checksumsOf(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((name) => statSync(join(directory, name)).isFile())
    .map(
      (name) =>
        `${name} ${createHash("sha1")
          .update(readFileSync(join(directory, name)))
          .digest("hex")}`,
    )
    .sort();
}

test("a member exits instead of writing into a directory that has replaced its own", async () => {
  const [dataDir, former, other] = ["data", "former", "other"].map((name) => join(root, name));
  const member = await newMember("process", ["--snapshot-count", "20"], dataDir).start();
  await member.stop();
  cpSync(dataDir, other, { recursive: true });
  const etcd = member.launch();
  const client = new Client({ endpoints: [member.endpoint] });
  try {
    await etcd.ready();
    renameSync(dataDir, former);
    renameSync(other, dataDir);
    const before = checksumsOf(dataDir);
    // The Raft snapshot is the first new file. Puts fail once the member has exited.
    const puts = Array.from({ length: 30 }, (_, i) => client.kv.put(`k${i}`, "v").catch(() => undefined));
    expect(await etcd.ended).toMatchObject({ code: 1 });
    client.close();
    await Promise.all(puts);
    expect(JSON.stringify(etcd.fatalLine)).toContain(
      "was replaced or mounted over while this member was running",
    );
    expect(checksumsOf(dataDir)).toEqual(before);
  } finally {
    client.close();
    await member.stop();
  }
});
