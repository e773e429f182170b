// Tests that the client fails over from a member whose packets are dropped as quickly as from a frozen one.
// In both cases the connections stay open.

import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { have } from "../../support/index.js";

/** The end of the program ends its members, and with them their networks. */
const UNSHARE = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];

test.skipIf(!have("network"))(
  "watches, leases and reads leave a member whose packets are dropped",
  async () => {
    const folder = await mkdtemp(join(tmpdir(), "etcd-test-packets-"));
    try {
      const program = [process.execPath, join(import.meta.dirname, "lost-packets.mjs"), folder];
      const { stdout } = await promisify(execFile)("unshare", [...UNSHARE, ...program]);
      expect(JSON.parse(stdout)).toMatchObject({ event: "seen", isSessionKept: true });
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  },
);
