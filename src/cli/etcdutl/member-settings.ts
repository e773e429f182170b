// Reads a member's settings file for `etcdutl recover` and `snapshot restore`. It is either the YAML file of
// `etcd --config-file` or a systemd environment file, and the server's own parser interprets both. If the installed
// etcd.service uses the file, the unit adds its defaults, its working directory and its user. On an adopted
// machine, the path that the manual names stands for the record of the member's settings.

import { existsSync, readFileSync, realpathSync } from "node:fs";
import { isAbsolute, join, resolve } from "node:path";
import { badArgs, errorText, utf8Text, utf16Text } from "#base";
import { dataDirOf, type EtcdConfig, orConfigError, withDefaults } from "#config";
import type { Account } from "#system";
import { environmentFile, unitWords, type Variables } from "#system";
import type { Started } from "#takeover";
import { type Found, type Machine, ofUnit, THIS_MACHINE, textOf } from "#takeover";
import { type ParsedArguments, parseArguments, reasonOf } from "../etcd/arguments.js";

const MANUAL_PATH = "/etc/default/etcd";
const [RECORD, OVERRIDES] = ["/etc/etcd-ts/etcd.env", "/etc/etcd-ts/overrides.env"];

type Invocation = Pick<Started, "args" | "env">;

export class MemberSettings {
  readonly config: Required<EtcdConfig>;
  /** The user of the unit, if one uses the file. */
  readonly account: Account | undefined;
  private readonly env: Variables;
  private readonly workingDirectory: string | undefined;

  /** @throws Error if the file cannot be read, or the member would not start with it */
  constructor(
    readonly file: string,
    machine: Machine = THIS_MACHINE,
  ) {
    if (file === "") throw badArgs("--config-file is empty: give a file such as /etc/default/etcd");
    const isAdopted = [MANUAL_PATH, RECORD].includes(file) && existsSync(join(machine.root, RECORD));
    const content = orConfigError(
      () =>
        isAdopted
          ? Buffer.from(`${textOf(machine, RECORD)}\n${textOf(machine, OVERRIDES) ?? ""}`)
          : readFileSync(file),
      (error) => errorText(error, file),
    );
    const unit = isAdopted ? undefined : unitUsing(file, machine);
    const { args, env } = unit ?? invocationOf(file, content);
    this.account = (isAdopted ? ofUnit({ ...machine, versionOf: () => "" }) : unit)?.account;
    this.env = env;
    this.workingDirectory = unit?.workingDirectory;
    const parsed = parse({ args, env }, (path) =>
      path === file ? content : readFileSync(join(machine.root, this.path(path, "config-file"))),
    );
    if (parsed.kind !== "config")
      throw new Error(`a member would not start with the settings of ${file}: ${reasonOf(parsed)}`);
    this.config = withDefaults(parsed.config);
  }

  get dataDir(): string {
    if (this.config.dataDir === "" && this.workingDirectory === undefined)
      throw new Error(`${this.file} sets no data directory: check the file's name, or give --data-dir`);
    return this.path(dataDirOf(this.config), "data-dir");
  }

  get walDir(): string {
    return this.path(this.config.walDir, "wal-dir");
  }

  /** The backup directory or S3 URL, or "" if there is none. */
  get backups(): string {
    return this.path(this.config.backupDir, "backup-dir") || this.config.backupUrl;
  }

  /** Makes a path absolute. This command's working directory says nothing about the member's. */
  path(value: string, setting: string): string {
    if (value === "" || isAbsolute(value)) return value;
    if (this.workingDirectory !== undefined) return resolve(this.workingDirectory, value);
    throw new Error(
      `${setting} in ${this.file} is the relative path ${value}, and the member's working directory is unknown: give the path on the command line, or make it absolute`,
    );
  }

  /** Adds the variables with which the member reaches S3. The caller's own win, and credentials are never mixed. */
  exportS3Variables(env: Record<string, string | undefined>): void {
    const isCredential = (name: string): boolean =>
      /^AWS_(?:ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN|PROFILE)$/.test(name);
    const hasCredentials = Object.keys(env).some((name) => isCredential(name) && env[name]);
    for (const [name, value] of Object.entries(this.env))
      if (/^AWS_|^(?:https?|no)_proxy$/i.test(name) && !(hasCredentials && isCredential(name)))
        env[name] ||= value;
  }
}

function invocationOf(file: string, content: Buffer): Invocation {
  const text = utf16Text(content) ?? utf8Text(content);
  // Init scripts source the same file, and need `export` in it.
  const env = environmentFile(text.replace(/^\s*export[ \t]+/gm, ""));
  const isEnvironment = Object.keys(env).some((name) => name.startsWith("ETCD_") || name === "DAEMON_ARGS");
  return isEnvironment
    ? { args: unitWords(env["DAEMON_ARGS"] ?? ""), env }
    : { args: ["--config-file", file], env: {} };
}

/** Returns the installed unit if it reads `file`, as an environment file or through --config-file. */
function unitUsing(file: string, machine: Machine): Found | undefined {
  const isFile = (path: string): boolean =>
    existsSync(join(machine.root, path)) && realpathSync(join(machine.root, path)) === realpathSync(file);
  const [paths, failures]: [string[], unknown[]] = [[], []];
  const unit = ofUnit({ ...machine, versionOf: () => "" }, (path) => {
    paths.push(path);
    try {
      return textOf(machine, path);
    } catch (error) {
      // This matters only if the unit turns out to be that of this member.
      failures.push(error);
      return undefined;
    }
  });
  if (unit === undefined || unit.isWrapped) return undefined;
  parse(unit, (path) => {
    paths.push(resolve(unit.workingDirectory, path));
    return Buffer.alloc(0);
  });
  if (!paths.some(isFile)) return undefined;
  if (failures.length > 0) throw failures[0];
  return unit;
}

function parse({ args, env }: Invocation, read: (path: string) => Buffer): ParsedArguments {
  // systemd sets this variable when it starts a unit.
  return parseArguments(args, { JOURNAL_STREAM: "", ...env }, "", read);
}
