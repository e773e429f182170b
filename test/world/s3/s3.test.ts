// Scheduled backups in a bucket, at an S3 server from npm on the loopback network.

import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { runTool } from "../../interop/tool.js";
import { freePort, have, ownBin, S3_MODULES } from "../../support/index.js";
import { eventually, Program } from "../support.js";

const URL = "s3://backups/etcd";

describe.runIf(have("s3"))("backups in a bucket", () => {
  let folder: string;
  const programs: Program[] = [];

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "etcd-s3-"));
    mkdirSync(join(folder, "s3"));
  });
  afterEach(async () => {
    await Promise.all(programs.map((program) => program.end()));
    rmSync(folder, { recursive: true, force: true });
  });

  test("a member saves them, etcdctl lists and fetches them, and etcdutl restores them from there", async () => {
    const [s3, client, peer] = [await freePort(), await freePort(), await freePort()];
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
    const url = `http://127.0.0.1:${client}`;
    const flags = [
      "--data-dir",
      join(folder, "etcd"),
      "--listen-client-urls",
      url,
      "--advertise-client-urls",
      url,
    ];
    flags.push(
      "--listen-peer-urls",
      `http://127.0.0.1:${peer}`,
      "--backup-url",
      URL,
      "--backup-interval",
      "1s",
    );
    programs.push(new Program([join(ownBin(), "etcd"), ...flags], { env }));
    const name = await eventually("a backup is listed", async () => {
      const { stdout } = await runTool(join(ownBin(), "etcdctl"), ["backup", "list", URL], { env });
      return /^etcd-\w+-\w+\.db(?=, )/.exec(stdout)?.[0];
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
