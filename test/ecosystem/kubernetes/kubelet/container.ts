// Runs a process as a container: as PID 1 of new PID and mount namespaces, with an overlay on the image as its root
// directory. It sees nothing of the node but its volumes. Capabilities, seccomp and cgroups are not applied.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdirSync, openSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Readable } from "node:stream";
import type { ContainerProcess, Image, Sandbox } from "./pod.js";

/** Every container mounts a tmpfs of its own here, for the writable layer. */
const SCRATCH = "/run/container";
const ROOT = join(SCRATCH, "root");
const DEVICES = ["/dev/null", "/dev/zero", "/dev/random", "/dev/urandom"];

export interface RunningContainer {
  /** Aborted when the process has exited. */
  readonly exit: AbortSignal;
  /** Resolves to the exit code, or to the name of the signal. */
  readonly exited: Promise<number | string>;
  kill(signal: NodeJS.Signals): void;
  /** Runs another process in the container, with the same log. Resolves to its exit code. */
  exec(argv: readonly string[]): Promise<number | null>;
}

export async function startContainer(
  wanted: ContainerProcess,
  image: Image,
  sandbox: Sandbox,
  logFile: string,
): Promise<RunningContainer> {
  for (const directory of [SCRATCH, dirname(logFile)]) mkdirSync(directory, { recursive: true });
  const log = openSync(logFile, "a");
  const unshare = [
    "unshare",
    "--mount",
    "--pid",
    "--kill-child",
    "sh",
    "-ec",
    scriptOf(wanted, image, sandbox),
  ];
  const [program, ...args] = [...sandbox.enter, ...unshare];
  const child = spawn(program, args, { stdio: ["ignore", log, log, "pipe"] });
  closeSync(log);
  const exit = new AbortController();
  const exited = once(child, "exit").then(([code, signal]) => {
    exit.abort();
    return code ?? signal;
  });
  const pid = Number((await (child.stdio[3] as Readable).take(1).toArray())[0]);
  if (!(pid > 0)) throw new Error(`could not create the container's namespaces: see ${logFile}`);
  const kill = (signal: NodeJS.Signals): void => {
    try {
      if (!exit.signal.aborted) process.kill(pid, signal);
    } catch (error) {
      // The process is gone, and unshare is about to report that.
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  };
  const exec = async (argv: readonly string[]): Promise<number | null> => {
    const enter = `-t ${pid} -n -m -p -r -w -S ${wanted.uid} -G ${wanted.gid}`.split(" ");
    const output = openSync(logFile, "a");
    const env = Object.fromEntries(wanted.env);
    const entered = spawn("/usr/bin/nsenter", [...enter, ...argv], {
      env,
      stdio: ["ignore", output, output],
    });
    closeSync(output);
    return (await once(entered, "exit"))[0];
  };
  return { exit: exit.signal, exited, kill, exec };
}

function scriptOf(wanted: ContainerProcess, { rootfs }: Image, { etcFiles }: Sandbox): string {
  const inRoot = (path: string): string => join(ROOT, path);
  const [upper, work] = ["upper", "work"].map((name) => join(SCRATCH, name));
  const variables = [...wanted.env].map(([name, value]) => `${name}=${value}`);
  const identity = [`--setgid=${wanted.gid}`, `--setuid=${wanted.uid}`];
  const chroot = ["/usr/bin/unshare", `--root=${ROOT}`, `--wd=${wanted.workingDir}`, ...identity, "--"];
  const commands = [
    ["mount", "-t", "tmpfs", "tmpfs", SCRATCH],
    ["mkdir", ROOT, upper, work],
    ["mount", "-t", "overlay", "-o", `lowerdir=${rootfs},upperdir=${upper},workdir=${work}`, "overlay", ROOT],
    [
      "mkdir",
      "-p",
      ...["proc", "sys", "dev", "etc", ...wanted.mounts.map(({ target }) => target)].map(inRoot),
    ],
    ["mount", "-t", "proc", "proc", inRoot("proc")],
    ["mount", "-t", "sysfs", "-o", "ro", "sysfs", inRoot("sys")],
    ["cp", ...etcFiles, inRoot("etc")],
    ["touch", ...DEVICES.map(inRoot)],
    ...DEVICES.map((device) => ["mount", "--bind", device, inRoot(device)]),
    ...wanted.mounts.map(({ source, target, isReadOnly }) => {
      return ["mount", "--bind", "-o", isReadOnly ? "ro" : "rw", source, inRoot(target)];
    }),
    ...(wanted.hasReadOnlyRoot ? [["mount", "-o", "remount,bind,ro", ROOT]] : []),
    ["exec", "env", "-i", ...variables, ...chroot, ...wanted.argv],
  ];
  // unshare does not forward signals. /proc is still the node's, so it shows the PID under which to send them.
  const reportPid = 'read -r pid rest </proc/self/stat; echo "$pid" >&3; exec 3>&-';
  return [reportPid, ...commands.map((words) => words.map(quote).join(" "))].join("\n");
}

function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
