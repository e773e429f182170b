// Tests that `etcd` notifies systemd when it is ready, using a fake systemd-notify.

import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { watch } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { newMember, type ProcessMember } from "../../support/index.js";

const folder = mkdtempSync(join(tmpdir(), "etcd-notify-"));
let member: ProcessMember;

afterEach(async () => {
  await member.destroy();
  rmSync(folder, { recursive: true });
});

test("a member notifies systemd that it is ready", async () => {
  const tool = join(folder, "systemd-notify");
  const told = join(folder, "told");
  writeFileSync(tool, `#!/bin/sh\necho "$NOTIFY_SOCKET $*" > "${told}.part"; mv "${told}.part" "${told}"\n`);
  chmodSync(tool, 0o755);
  const changes = watch(folder);
  const env = { NOTIFY_SOCKET: "/run/x", PATH: `${folder}:${process.env["PATH"]}` };
  member = await newMember({ env }).reservePorts();
  const etcd = member.launch();
  for await (const { filename } of changes) if (filename === "told") break;
  expect(readFileSync(told, "utf8")).toBe("/run/x --ready\n");
  expect(etcd.messages).toContain("ready to serve client requests");
});
