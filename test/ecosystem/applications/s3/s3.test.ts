// Scheduled backups in a bucket, at an S3 server from npm on the loopback network.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { runTool } from "../../../compatibility/interop/tool.js";
import {
  eventually,
  freePort,
  have,
  newMember,
  ownBin,
  type ProcessMember,
  S3_MODULES,
} from "../../../support/index.js";
import { Program } from "../support.js";

const URL = "s3://backups/etcd";

describe.runIf(have("s3"))("backups in a bucket", () => {
  let folder: string;
  const programs: Program[] = [];
  let member: ProcessMember | undefined;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "etcd-s3-"));
    mkdirSync(join(folder, "s3"));
  });
  afterEach(async () => {
    await Promise.all([member?.destroy(), ...programs.map((program) => program.end())]);
    rmSync(folder, { recursive: true, force: true });
  });

  /** Starts an S3 server, and a member that saves its backups there. Returns the environment for the tools. */
  async function start(...backupFlags: string[]) {
    const s3 = await freePort();
    const server = [join(S3_MODULES, "s3rver/bin/s3rver.js"), "-d", join(folder, "s3"), "-a", "127.0.0.1"];
    programs.push(
      new Program([process.execPath, ...server, "-p", String(s3), "--configure-bucket", "backups"]),
    );
    // Without the variables the client would look for credentials on the machine and in its network.
    const env = {
      NODE_PATH: S3_MODULES,
      AWS_ENDPOINT_URL: `http://127.0.0.1:${s3}`,
      AWS_ACCESS_KEY_ID: "S3RVER",
      AWS_SECRET_ACCESS_KEY: "S3RVER",
      AWS_EC2_METADATA_DISABLED: "true",
    };
    member = newMember({ env }, ["--backup-url", URL, ...backupFlags], join(folder, "etcd"));
    return { ...env, ETCDCTL_ENDPOINTS: (await member.start()).clientUrl };
  }

  test("an archive that is compressed and encrypted serves undo and a restore", async () => {
    const identity = await generateIdentity();
    writeFileSync(join(folder, "key"), identity);
    const encoding = [
      "--backup-compression=gzip",
      `--backup-recipients=${await identityToRecipient(identity)}`,
    ];
    const options = { env: await start("--backup-continuous", ...encoding), cwd: folder };
    const run = async (command: string): Promise<string> => {
      const [tool, ...args] = command.split(" ");
      const { code, stdout, stderr } = await runTool(join(ownBin(), tool), args, options);
      expect(code, stderr).toBe(0);
      return stdout;
    };
    const archived = () => run(`etcdctl history /app/ --from ${URL} --identity key`);
    const clusterId = await eventually(
      "a backup",
      async () => /^etcd-(\w+)-/.exec(await run(`etcdctl backup list ${URL}`))?.[1] ?? false,
    );
    // Unlike S3, this server lists a common prefix only if there is an object directly below it.
    const marker = `${options.env.AWS_ENDPOINT_URL}/backups/etcd/archive-${clusterId}/marker`;
    expect((await fetch(marker, { method: "PUT", body: "" })).status).toBe(200);
    await eventually("a span", async () =>
      (await run(`etcdctl backup list ${URL} --spans`)).includes("-new-"),
    );
    for (const command of ["put /app/a 1", "put /app/a 2", "del /app/a", "put /other 1", "compact 5"])
      await run(`etcdctl ${command}`);
    await eventually("the archive has the deletion", async () => (await archived()).includes("deleted"));
    await run(`etcdctl undo /app/ --to-revision 3 --from ${URL} --identity key --yes`);
    expect(await run("etcdctl get /app/a")).toBe("/app/a\n2\n");
    const restored = await run(
      `etcdutl snapshot restore ${URL} --at-revision 2 --identity key --data-dir new`,
    );
    expect(restored).toMatch(/^Restored revision 2, /);
  });

  test("a member saves them, etcdctl lists and fetches them, and etcdutl restores them from there", async () => {
    const env = await start("--backup-interval", "1s");
    const name = await eventually("a backup is listed", async () => {
      const { stdout } = await runTool(join(ownBin(), "etcdctl"), ["backup", "list", URL], { env });
      return /^etcd-\w+-\w+\.db(?=, )/.exec(stdout)?.[0] ?? false;
    });
    const options = { env, cwd: folder };
    const got = await runTool(join(ownBin(), "etcdctl"), ["backup", "get", name, URL], options);
    expect(got).toMatchObject({ code: 0, stdout: `Backup saved at ${name}\n` });
    const snapshot = (...args: string[]) =>
      runTool(join(ownBin(), "etcdutl"), ["snapshot", ...args], options);
    for (const file of [name, `${URL}/${name}`])
      expect(await snapshot("verify", file)).toMatchObject({ code: 0, stdout: "1, 0, 0, 1\n" });
    expect(await snapshot("status", `${URL}/${name}`)).toEqual(await snapshot("status", name));
    expect(await snapshot("restore", `${URL}/${name}`, "--data-dir", "restored")).toMatchObject({ code: 0 });
    expect(readdirSync(folder).sort()).toEqual(["etcd", name, "restored", "s3"]);
    const newest = await snapshot("restore", URL, "--data-dir", "newest");
    expect(newest.stdout).toMatch(/^Restored revision 1, /);
    for (const [source, reason] of [
      [`${URL}/none`, `cannot read ${URL}/none: The specified key does not exist.`],
      ["s3://backups", "s3://backups contains no backups"],
    ])
      expect(await snapshot("restore", source, "--data-dir", "other")).toMatchObject({
        code: 1,
        stderr: `Error: ${reason}\n`,
      });
  }, 120_000);
});
