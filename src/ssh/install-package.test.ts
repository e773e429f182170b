// Runs install-package.sh with a temporary directory in place of the system's, and with stand-ins for root and systemd.
// test/packaging/walkthrough runs it on real machines.

import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { testDirectory } from "#testing";
import SCRIPT from "./install-package.sh.js";

test.runIf(process.platform === "linux").each([
  { help: "ETCD_OVERRIDE_LOG_LEVEL=debug etcd", status: 0, stderr: "" },
  { help: "Usage: etcd", status: 1, stderr: "Error: an adopted machine needs etcd-ts 0.12.0 or later\n" },
])(
  "an adopted machine accepts only a program that knows the overrides: $help",
  ({ help, status, stderr }) => {
    const root = testDirectory();
    const files = {
      "install-package.sh": SCRIPT.replace(/\/etc\b|\/usr\/local\b/g, `${root}$&`),
      "etc/etcd-ts/service": "dcs.service /opt/etcd\n",
      "bin/id": "#!/bin/sh\necho 0\n",
      "bin/systemctl": "#!/bin/sh\necho MainPID=0\n",
      "release/etcd": `#!/bin/sh\necho '${help}'\n`,
      "release/contrib/systemd/etcd.service": "",
    };
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, file)), { recursive: true });
      writeFileSync(join(root, file), text, { mode: 0o755 });
    }
    execFileSync("tar", ["-czf", "release.tar.gz", "release"], { cwd: root });
    const env = { PATH: `${root}/bin:${process.env["PATH"]}`, DRY_RUN: "1" };
    const outcome = spawnSync("sh", ["install-package.sh", "release.tar.gz"], {
      cwd: root,
      env,
      encoding: "utf8",
    });
    expect(outcome).toMatchObject({ status, stderr });
  },
);
