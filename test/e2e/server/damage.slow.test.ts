// Starts the `etcd` command on data directories in which a WAL segment, a snapshot or the database is
// truncated or has a flipped bit. Only two outcomes are allowed. Either a torn tail is repaired without
// losing an acknowledged write, or the member exits with code 1 and one line that names the file and the
// remedy.

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Client } from "#client";
import { newMember } from "../../support/index.js";

const KEYS = 40;
let root: string;
let settled: string;

/** A directory with all kinds of files: several snapshots, a log behind them, a database. */
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "etcd-damage-"));
  settled = join(root, "settled");
  const member = await newMember("process", ["--snapshot-count", "15"], settled).start();
  const client = new Client({ endpoints: [member.endpoint] });
  for (let i = 0; i < KEYS; i++) await client.kv.put(`k${i}`, `value ${i} ${"x".repeat(200)}`);
  client.close();
  await member.stop();
});

afterAll(() => rmSync(root, { recursive: true, force: true }));

function fileIn(directory: string, kind: "wal" | "snap" | "database"): string {
  const folder = join(directory, "member", kind === "wal" ? "wal" : "snap");
  const suffix = { wal: ".wal", snap: ".snap", database: "db" }[kind];
  const name = readdirSync(folder)
    .filter((one) => one.endsWith(suffix) && (kind !== "database" || one === "db"))
    .sort()
    .at(-1);
  if (name === undefined) throw new Error(`no ${kind} in ${folder}`);
  return join(folder, name);
}

/** Bytes that hold something: segments are filled up with zeros. */
function usedBytes(path: string): number {
  const bytes = readFileSync(path);
  let end = bytes.length;
  while (end > 0 && bytes[end - 1] === 0) end--;
  return end;
}

type Outcome = "all there" | "refused";

/** Starts on a corrupt copy and says what came of it; everything but the two permitted outcomes throws. */
async function outcomeOf(damage: (directory: string) => string): Promise<{ outcome: Outcome; why: string }> {
  const directory = mkdtempSync(join(root, "copy-"));
  cpSync(settled, directory, { recursive: true });
  const path = damage(directory);
  const member = await newMember("process", [], directory).reservePorts();
  const etcd = member.launch();
  try {
    const ready = etcd.ready().then(
      () => true,
      () => false,
    );
    if (!(await ready)) {
      expect(await etcd.ended).toEqual({ code: 1, signal: null });
      const why = String(etcd.fatalLine["error"]);
      // The file, or for a missing whole, its directory.
      expect(why).toContain(path.slice(0, path.lastIndexOf("/")));
      expect(why).toMatch(/remedy|restore|remove/i);
      return { outcome: "refused", why };
    }
    const client = new Client({ endpoints: [member.endpoint] });
    const { count } = await client.kv.get("k", { prefix: true });
    await client.kv.put("goes", "on");
    client.close();
    expect(count, "acknowledged keys after the start").toBe(KEYS);
    return { outcome: "all there", why: "" };
  } finally {
    await etcd.stop("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  }
}

const cut = (kind: "wal" | "snap" | "database", share: number) => (directory: string) => {
  const path = fileIn(directory, kind);
  truncateSync(path, Math.floor(usedBytes(path) * share));
  return path;
};

const flip = (kind: "wal" | "snap" | "database", share: number) => (directory: string) => {
  const path = fileIn(directory, kind);
  const bytes = readFileSync(path);
  bytes[Math.floor(usedBytes(path) * share)] ^= 0x10;
  writeFileSync(path, bytes);
  return path;
};

describe("the WAL", () => {
  test.each([0, 0.6])(
    "truncated at %s of its bytes is rejected, because the database is ahead of it",
    async (share) => {
      const { outcome, why } = await outcomeOf(cut("wal", share));
      expect(outcome).toBe("refused");
      expect(why).toMatch(/\/member\/wal/);
    },
  );

  test("with a torn last record is repaired", async () => {
    const { outcome } = await outcomeOf((directory) => {
      const path = fileIn(directory, "wal");
      const bytes = readFileSync(path);
      // The length of a record, and nothing of the record itself: what a crash in the middle of a write
      // leaves.
      const end = Math.ceil(usedBytes(path) / 8) * 8;
      bytes.writeBigInt64LE(600n, end);
      writeFileSync(path, bytes);
      return path;
    });
    expect(outcome).toBe("all there");
  });

  test.each([0.001, 0.7])("with a bit flipped at %s is rejected with its position", async (share) => {
    const { outcome, why } = await outcomeOf(flip("wal", share));
    expect(outcome).toBe("refused");
    expect(why).toMatch(/in file '.*\.wal'|\/member\/wal/);
  });
});

describe("a snapshot file", () => {
  test.each([
    ["cut", cut("snap", 0.5)],
    ["emptied", cut("snap", 0)],
    ["flipped", flip("snap", 0.3)],
  ])("%s is moved aside in favor of the previous one, or rejected", async (_, damage) => {
    const { outcome, why } = await outcomeOf(damage);
    if (outcome === "refused") expect(why).toMatch(/snap/);
  });
});

describe("the database", () => {
  test.each([0.5])("truncated at %s is rejected by name", async (share) => {
    const { outcome, why } = await outcomeOf(cut("database", share));
    expect(outcome).toBe("refused");
    expect(why).toContain("/member/snap/db");
  });

  test.each([0.02, 0.6])(
    "with a bit flipped at %s is rejected by name, unless the bit is unused",
    async (share) => {
      const { outcome, why } = await outcomeOf(flip("database", share));
      if (outcome === "refused") expect(why).toContain("/member/snap/db");
    },
  );

  test("is rejected if it is missing, because the snapshot is ahead of it", async () => {
    const { outcome, why } = await outcomeOf((directory) => {
      const path = fileIn(directory, "database");
      rmSync(path);
      return path;
    });
    expect(outcome).toBe("refused");
    expect(why).toMatch(/database and log do not belong together/);
  });
});
