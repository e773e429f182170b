// Runs a Dockerfile without Docker. Each stage is a directory with its own Debian, and each RUN is a chroot
// into it. Only the instructions of contrib/docker/Dockerfile are supported, and others are rejected.

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";

const AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt";
const PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/**
 * Mounts what a container has, for the one command that follows; they end with it. The network is this
 * machine's, with its authorities.
 */
const ENTER = `
mount --rbind /dev "$ROOT/dev"
mount --rbind /proc "$ROOT/proc"
cp /etc/resolv.conf "$ROOT/etc/resolv.conf"
cp ${AUTHORITIES} "$ROOT${AUTHORITIES}"
exec chroot --userspec="$AS" "$ROOT" /bin/sh -c 'cd "$0" && exec "$@"' "$IN" "$@"`;

export class Stage {
  user = "root";
  workdir = "/";
  command: readonly string[] = [];

  constructor(readonly root: string) {}

  /** Program and arguments that run a command in here, as the stage's user in its working directory. */
  enter(command: readonly string[], settings: Readonly<Record<string, string>> = {}): string[] {
    const env = { PATH, HOME: "/root", NODE_EXTRA_CA_CERTS: AUTHORITIES, ...settings };
    const place = { ROOT: this.root, AS: this.user, IN: this.workdir };
    const pairs = Object.entries({ ...env, ...place }).map((pair) => pair.join("="));
    const unshare = ["unshare", "--mount", "sh", "-ec", ENTER, "sh"];
    return ["env", "-i", ...pairs, ...unshare, ...command];
  }

  run(script: string): void {
    const [program, ...args] = this.enter(["/bin/sh", "-ec", script]);
    execFileSync(program, args, { stdio: "inherit" });
  }
}

/**
 * @param base a folder like the image that every stage begins with; @param context the folder that is sent to
 *   Docker
 * @returns the last stage
 */
export function build(file: string, context: string, base: string, folder: string): Stage {
  const stages = new Map<string, Stage>();
  let stage = new Stage("");
  const steps: Readonly<Record<string, (rest: string) => void>> = {
    FROM(rest) {
      const name = / AS (\w+)$/.exec(rest)?.[1] ?? "last";
      stage = new Stage(join(folder, name));
      stages.set(name, stage);
      execFileSync("cp", ["-a", "--reflink=auto", base, stage.root]);
    },
    WORKDIR(rest) {
      stage.workdir = rest;
      mkdirSync(join(stage.root, rest), { recursive: true });
    },
    COPY(rest) {
      const [, from, source, target] = /^(?:--from=(\w+) )?(\S+) (\S+)$/.exec(rest)!;
      const to = join(stage.root, target.startsWith("/") ? target : join(stage.workdir, target));
      if (from === undefined) copyContext(join(context, source), to, ignored(`${file}.dockerignore`));
      else execFileSync("sh", ["-c", `cp -r ${join(stages.get(from)!.root, source)} "$0"`, to]);
    },
    RUN: (rest) => stage.run(rest),
    USER(rest) {
      stage.user = rest;
    },
    CMD(rest) {
      stage.command = JSON.parse(rest);
    },
    VOLUME() {},
    EXPOSE() {},
  };
  const text = readFileSync(file, "utf8")
    .replace(/^#.*\n/gm, "")
    .replace(/\\\n/g, " ");
  for (const [, name, rest] of text.matchAll(/^(\S+) (.+)$/gm)) {
    if (!(name in steps)) throw new Error(`${file}: this test does not know ${name}`);
    steps[name](rest);
  }
  return stage;
}

const ignored = (file: string): Set<string> => new Set(readFileSync(file, "utf8").trim().split("\n"));

function copyContext(from: string, to: string, leftOut: ReadonlySet<string>): void {
  cpSync(from, to, { recursive: true, filter: (path) => !leftOut.has(relative(from, path)) });
}
