// Shows that compressed and encrypted backups are in the standard formats: the programs age and gunzip open
// what a member writes, and our tools read what age and gzip write.

import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { until } from "#testing";
import { have, newMember, ownBin, type ProcessMember, referenceBin } from "../../support/index.js";
import { runTool, type ToolResult } from "./tool.js";

const VALUE = "a value that must not be readable at the backup location";

describe.runIf(have("age") && have("bash"))("compressed and encrypted backups", () => {
  let root: string;
  let name: string;

  /** Runs a command line with our programs in the PATH. */
  const shell = (line: string): Promise<ToolResult> =>
    runTool("bash", ["-eo", "pipefail", "-c", line], {
      cwd: root,
      env: { PATH: `${ownBin()}:${process.env.PATH}`, TMPDIR: join(root, "tmp") },
    });

  async function output(line: string): Promise<string> {
    const { code, stdout, stderr } = await shell(line);
    expect(code, `${line}: ${stderr}`).toBe(0);
    return stdout;
  }

  /** Runs a member until `use` returns. */
  async function withMember(member: ProcessMember, use: (url: string) => Promise<unknown>): Promise<void> {
    try {
      await use((await member.start()).clientUrl);
    } finally {
      await member.stop();
    }
  }

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "etcd-encodings-"));
    const backups = join(root, "backups");
    for (const directory of [backups, join(root, "tmp")]) mkdirSync(directory);
    await output("age-keygen -o key; age-keygen -o wrong-key; age-keygen -y key > recipients");
    const etcd = await newMember("process", [], `${root}/member`).reservePorts();
    await withMember(etcd, (url) => output(`etcdctl --endpoints ${url} put greeting '${VALUE}'`));
    const flags = [
      `--backup-dir=${backups}`,
      "--backup-compression=gzip",
      `--backup-recipients-file=${root}/recipients`,
    ];
    const saving = newMember("process", flags, etcd.dataDir, etcd.place);
    await withMember(saving, () => until(() => readdirSync(backups).some((file) => file.endsWith(".age"))));
    [name] = readdirSync(backups).filter((file) => file.endsWith(".age"));
    await output(`age -d -i key backups/${name} | gunzip > plain.db`);
  }, 120_000);

  afterAll(() => rmSync(root, { recursive: true, force: true }));

  test("the location holds only the encrypted file, which is listed without a key", async () => {
    expect(readdirSync(join(root, "backups"))).toEqual([
      ".histories",
      expect.stringMatching(/^etcd-\w+-\w+\.db\.gz\.age$/),
    ]);
    expect(readFileSync(join(root, "backups", name)).includes(VALUE)).toBe(false);
    expect(await output("etcdctl backup list backups")).toContain(name);
    await output(
      `etcdctl backup get ${name} backups --identity key; cmp plain.db ${name.replace(".gz.age", "")}`,
    );
  });

  test.runIf(have("reference"))("age, gunzip and the Go etcd restore it without our software", async () => {
    await output(`${referenceBin()}/etcdutl snapshot restore plain.db --data-dir go`);
    await withMember(newMember("reference", [], `${root}/go`), async (url) => {
      expect(await output(`${referenceBin()}/etcdctl --endpoints ${url} get greeting`)).toContain(VALUE);
    });
  });

  test("our tools read what gzip and age have written, and a plain snapshot under any name", async () => {
    await output(
      "gzip -c plain.db > a.db.gz; age -R recipients a.db.gz > a.db.gz.age; age -R recipients plain.db > a.db.age",
    );
    const status = await output("cp plain.db plain.gz; etcdutl snapshot status plain.gz");
    expect(await output("etcdutl snapshot status a.db.age --identity wrong-key --identity key")).toBe(status);
    expect(await output("etcdutl snapshot verify a.db.gz")).toBe("2, 1, 0, 1\n");
    await output("etcdctl diff --snapshot plain.db --other-snapshot a.db.gz.age --identity key ''");
    await output("etcdutl snapshot restore a.db.gz.age --identity key --data-dir ours");
    expect(readFileSync(join(root, "ours/member/snap/db")).includes(VALUE)).toBe(true);
    expect(readdirSync(join(root, "tmp"))).toEqual([]);
  });

  test("a bad key or file is an error that names file and cause, and changes nothing", async () => {
    writeFileSync(join(root, "short.db.gz.age"), readFileSync(join(root, "backups", name)).subarray(0, -1));
    await output(`head -c -100 plain.db | gzip > half.db.gz; cp backups/${name} renamed.db`);
    const before = readdirSync(root);
    for (const [file, flags, reason] of [
      [`backups/${name}`, "", "it is encrypted: give"],
      [`backups/${name}`, "--identity wrong-key", "encrypted to another key"],
      ["short.db.gz.age", "--identity key", "corrupt or truncated"],
      ["half.db.gz", "", "missing hash"],
      ["renamed.db", "--identity key", "rename it"],
    ]) {
      const { code, stderr } = await shell(`etcdutl snapshot restore ${file} ${flags} --data-dir failed`);
      expect([code, stderr]).toEqual([1, expect.stringMatching(new RegExp(`${file}: .*${reason}`))]);
    }
    expect(readdirSync(root)).toEqual(before);
  });

  test("a member rejects a private key as a recipient, and does not log it", async () => {
    const key = (await output("tail -n 1 key")).trim();
    const { flags } = await newMember("process", ["--backup-dir=backups"], "rejected").reservePorts();
    const etcd = `etcd ${flags.join(" ")}`;
    for (const line of [`${etcd} --backup-recipients ${key}`, `ETCD_BACKUP_RECIPIENTS=${key} ${etcd}`]) {
      const { code, stdout, stderr } = await shell(line);
      expect([code, stderr]).toEqual([1, expect.stringContaining("contains a private key")]);
      expect(stdout + stderr).not.toContain(key.slice(-20));
    }
  });
});
