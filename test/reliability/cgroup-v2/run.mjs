// Boots Debian's kernel in QEMU with only cgroup v2, and runs guest.mjs in it. Nearly all users have cgroup v2, where
// socket buffers count towards the limit and a container cannot see the limit of its parent. A machine with v1 can
// test neither. The CPU is emulated, so the suite needs no KVM. The guest reads this machine's files, and has no network.
//
//   npm run suite cgroup-v2 -- [--only ownLimit,largePuts]

import { execFileSync, spawn } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

const ROOT = join(import.meta.dirname, "../../..");
const TIMEOUT_MS = 90 * 60_000;
/** The console is all that leaves the guest, so a line on it carries the exit code. */
const EXIT_PREFIX = "the guest's exit code is ";

if (process.platform !== "linux" || process.arch !== "x64") {
  console.error("cgroup-v2: the guest runs this machine's programs, so this must be Linux on x86-64");
  process.exit(2);
}
const kernel = execFileSync(join(ROOT, "scripts/test-kernel"), { encoding: "utf8" }).trim();
const directory = mkdtempSync(join(tmpdir(), "etcd-cgroup-v2-"));
try {
  process.exitCode = await boot(createDisk());
} finally {
  rmSync(directory, { recursive: true });
}

/** Returns the file of the disk that init.sh mounts on /run. */
function createDisk() {
  const [content, disk] = ["content", "disk"].map((name) => join(directory, name));
  const cache = join(ROOT, ".cache");
  const quoted = (word) => `'${word.replaceAll("'", "'\\''")}'`;
  const command = ["node", join(import.meta.dirname, "guest.mjs"), ...process.argv.slice(2)];
  const lines = [
    `export PATH=/run/bin:${quoted(process.env.PATH)} HOME=/run TMPDIR=/run`,
    // The test harness compiles itself into this directory. The mount may hide Node, of which the disk has a copy.
    `mount -t tmpfs none ${quoted(cache)}`,
    command.map(quoted).join(" "),
    `echo "${EXIT_PREFIX}$?"`,
    "busybox poweroff -f",
  ];
  for (const path of [join(content, "bin"), cache]) mkdirSync(path, { recursive: true });
  copyFileSync(process.execPath, join(content, "bin/node"));
  writeFileSync(join(content, "command"), lines.join("\n"));
  execFileSync("mkfs.ext4", ["-q", "-d", content, disk, "8G"]);
  return disk;
}

/** Prints the guest's console. @param {string} disk @returns {Promise<number>} the exit code of guest.mjs */
async function boot(disk) {
  const flags = [
    ["-accel", "tcg", "-cpu", "max", "-smp", "2", "-m", "4G"],
    ["-nodefaults", "-nic", "none", "-display", "none", "-serial", "stdio", "-no-reboot"],
    ["-kernel", join(kernel, "vmlinuz"), "-initrd", join(kernel, "initrd")],
    ["-append", "console=ttyS0 quiet panic=-1 mitigations=off"],
    ["-drive", `file=${disk},format=raw,if=virtio,cache=unsafe`],
    ["-virtfs", "local,path=/,mount_tag=root,readonly=on,security_model=none,multidevs=remap"],
  ];
  const qemu = spawn("qemu-system-x86_64", flags.flat(), {
    stdio: ["ignore", "pipe", "inherit"],
    timeout: TIMEOUT_MS,
  });
  qemu.on("error", (error) => console.error(`cgroup-v2: ${error.message}; run scripts/test-packages`));
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => qemu.kill());
  let code;
  for await (const line of createInterface({ input: qemu.stdout, crlfDelay: Number.POSITIVE_INFINITY })) {
    if (line.startsWith(EXIT_PREFIX)) code = Number(line.slice(EXIT_PREFIX.length));
    else if (code === undefined) console.log(line);
  }
  if (code === undefined) console.error("cgroup-v2: the virtual machine has stopped before the tests ended");
  return code ?? 1;
}
