// Tests the rule that a setting which etcd lacks is never dropped, for each such setting and each way to give it.

import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { envName } from "../flags/index.js";
import { parseArguments } from "./arguments.js";
import type { EtcdFlag } from "./flag-row.js";
import { ETCD_FLAGS } from "./flags.js";

interface Given {
  args?: string[];
  env?: Record<string, string>;
  file?: string;
}

const KEY = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
const directory = mkdtempDisposableSync(join(tmpdir(), "etcd-test-own-settings-"));
writeFileSync(join(directory.path, "keys"), KEY);
afterAll(() => directory.remove());

const VALUES: Record<string, string> = {
  "audit-log": "stdout",
  "audit-log-read-prefixes": "/a/",
  "backup-compression": "gzip",
  "backup-interval": "2h",
  "backup-keep": "7",
  "backup-recipients": KEY,
  "backup-recipients-file": join(directory.path, "keys"),
  "backup-url": "s3://bucket/prefix",
  "client-limits": "user=a;leases=1",
  "leader-priority": "7",
  "memory-limit-bytes": "1000000000",
  "prefix-quotas": "/a/=1MB",
};

/** The flags without which a setting is invalid. */
function prerequisitesOf(name: string): string[] {
  if (/^backup-(?!dir|url)/.test(name)) return ["--backup-dir=/b"];
  return name === "audit-log-read-prefixes" ? ["--audit-log=stdout"] : [];
}

function parse({ args = [], env = {}, file }: Given) {
  const all = file === undefined ? args : ["--config-file=etcd.yml", ...args];
  return parseArguments(all, env, "", () => Buffer.from(`name: m\n${file ?? ""}\n`));
}

const OWN = ETCD_FLAGS.filter(({ isOwn }) => isOwn);
const textOf = ({ name, type }: EtcdFlag) => VALUES[name] ?? (type === "bool" ? "true" : "/path");

describe.each(OWN)("$name", (flag) => {
  const { name, setting = "" } = flag;
  const [value, variable] = [textOf(flag), envName("ETCD", flag)];
  const withFlag = [`--${name}=${value}`];
  const outcomeOf = (given: Given) =>
    parse({ ...given, args: [...prerequisitesOf(name), ...(given.args ?? [])] });

  test.each<[string, Given]>([
    ["a flag", { args: withFlag }],
    ["a variable", { env: { [variable]: value } }],
    ["a key", { file: `${name}: ${value}` }],
    ["a flag beside a file", { args: withFlag, file: "" }],
    ["a variable beside a file", { env: { [variable]: value }, file: "" }],
    ["a flag beside ETCD_CONFIG_FILE", { args: withFlag, env: { ETCD_CONFIG_FILE: "etcd.yml" } }],
    ["a flag and a key that agree", { args: withFlag, file: `${name}: ${value}` }],
  ])("takes effect as %s", (_, given) => {
    const parsed = outcomeOf(given);
    expect(parsed).toMatchObject({ kind: "config" });
    const { config } = parsed as { config: object };
    expect(Reflect.get(config, setting)).not.toEqual(flag.read(flag.default));
  });

  const isPathOrList = flag.type === "string" || flag.type === "list";
  test.each<[string, Given]>([
    ["an empty flag", { args: [`--${name}=`] }],
    ["a blank flag", { args: [`--${name}= `] }],
    ["an empty flag after a value", { args: [...withFlag, `--${name}=`] }],
    ["an empty flag before a value", { args: [`--${name}=`, ...withFlag] }],
    ["an empty flag beside a file", { args: [`--${name}=`], file: "" }],
    ["an empty variable", { env: { [variable]: "" } }],
    ["an empty variable with CRLF", { env: { [variable]: "\r" } }],
    ["an empty variable beside a file", { env: { [variable]: "" }, file: "" }],
    ["a key without a value", { file: `${name}:` }],
    ["a key with an empty string", { file: `${name}: ""` }],
    ["a key with a list of an empty string", { file: `${name}: [""]` }],
    ["a flag with two empty entries", { args: [`--${name}=,`] }],
  ])("is rejected as %s", (_, given) => {
    const parsed = outcomeOf(given);
    const message = parsed.kind === "print" ? parsed.stderr : Reflect.get(parsed, "reason");
    expect(message).toMatch(isPathOrList ? /is empty.*none/ : /is empty/);
  });

  const isLimit = ["prefix-quotas", "client-limits"].includes(name);
  test(`is ${isLimit ? "turned off" : "rejected"} as a key with an empty list`, () => {
    expect(outcomeOf({ file: `${name}: []` })).toMatchObject(
      isLimit ? { config: { [setting]: [] } } : { reason: expect.stringContaining("is empty") },
    );
  });

  test.each<[string, Given, string]>([
    ["the value of a flag that lacks its own", { args: ["--name", ...withFlag] }, "--name has no value"],
    ["a key with underscores", { file: `${name.replaceAll("-", "_")}: ${value}` }, `write ${name}`],
    ["a key that is spelt like the variable", { file: `${variable}: ${value}` }, `write ${name}`],
    ["a key below another", { file: `security:\n  ${name}: ${value}` }, `write ${name}`],
    [
      "a key in a section of etcd's",
      { file: `peer-transport-security:\n  ${name}: ${value}` },
      `write ${name}`,
    ],
    [
      "a key that is split into a mapping",
      { file: `${name.replace("-", ":\n  ")}: ${value}` },
      `write ${name}`,
    ],
    [
      "a key in camel case",
      { file: `${name.replace(/-(.)/g, (_, c) => c.toUpperCase())}: ${value}` },
      `write ${name}`,
    ],
  ])("is rejected as %s", (_, given, message) => {
    expect(JSON.stringify(outcomeOf(given))).toContain(message);
  });

  if (!isPathOrList) return;

  test("is rejected if the next flag would become its value", () => {
    expect(JSON.stringify(outcomeOf({ args: [`--${name}`, "--client-cert-auth"] }))).toContain(
      "has no value",
    );
  });

  test.each<[string, Given]>([
    ["a flag", { args: [...withFlag, `--${name}=none`] }],
    ["a variable", { env: { [variable]: "none" } }],
    ["a key", { file: `${name}: none` }],
  ])("is turned off by none as %s", (_, given) => {
    const off = name === "backup-recipients" ? ["none"] : flag.default;
    expect(outcomeOf(given)).toMatchObject({ config: { [setting]: off } });
  });
});

test.each<Given>([
  { args: ["--backup-dir=/a"], file: "backup-dir: /b" },
  { env: { ETCD_BACKUP_DIR: "none" }, file: "backup-dir: /b" },
])("a file that contradicts %j is rejected", (given) => {
  expect(parse(given)).toMatchObject({
    reason: expect.stringContaining("backup-dir has one value in etcd.yml"),
  });
});

const BACKUPS = ["--backup-dir=/b"];

test.each<[Given, string]>([
  [{ file: "auth-root-password: pw" }, "auth-root-password-file"],
  [{ file: "root-password-file: pw" }, "auth-root-password-file"],
  [{ file: "auth:\n  root-pasword: pw" }, "auth-root-password-file"],
  [{ file: `backup-recipient: ${KEY}` }, "backup-recipients"],
  [{ file: "etcd_root_password_filename: pw" }, "auth-root-password-file"],
  [{ env: { ETCD_AUTH_ROOT_PASSWORD_PATH: "pw" } }, "ETCD_AUTH_ROOT_PASSWORD_FILE"],
  [{ env: { ETCD_AUTH_ROOT_PASWORD_SECRET: "pw" } }, "ETCD_AUTH_ROOT_PASSWORD_FILE"],
  [{ args: BACKUPS, env: { ETCD_BACKUP_RECIPIENTS_PATH: "keys" } }, "ETCD_BACKUP_RECIPIENTS_FILE"],
  [{ env: { ETCD_AUTH_ROOT_PASWORD_FILE: "pw" } }, "ETCD_AUTH_ROOT_PASSWORD_FILE"],
  [{ args: BACKUPS, env: { ETCD_BACKUP_RECIPIENT: KEY } }, "ETCD_BACKUP_RECIPIENTS"],
  [{ args: BACKUPS, env: { ETCD_BACKUP_RECIPIENT_FILE: "keys" } }, "ETCD_BACKUP_RECIPIENTS_FILE"],
  [{ file: "backup-dir: /b", env: { ETCD_BACKUPS_RECIPIENT: KEY } }, "ETCD_BACKUP_RECIPIENTS"],
])("the misspelt protection in %j is rejected", (given, meant) => {
  expect(parse(given)).toMatchObject({ reason: expect.stringContaining(`write ${meant},`) });
});

test.each<Given>([
  { args: BACKUPS, env: { ETCD_BACKUP_PORT: "tcp://10.0.0.1:80", ETCD_BACKUP_SERVICE_HOST: "10.0.0.1" } },
  {
    env: {
      ETCD_ROOT_PASSWORD: "x",
      ETCD_AUTH_ROOT_PASSWORD: "x",
      ETCD_ROOT_PASSWORD_FILE: "x",
      ETCD_ROOT_PASSWORD_PATH: "x",
      ROOT_PASSWORD: "x",
      ETCD_ON_K8S: "yes",
    },
  },
  { args: BACKUPS, env: { ETCD_BACKUP_URI: "x", ETCD_BACKUP_KEY: "x", ETCD_MEMORY_LIMIT: "1g" } },
  { env: { ETCD_BACKUP_RECIPIENT: "ops@example.com" } },
  { args: BACKUPS, env: { ETCD_BACKUP_RECIPIENTS_FILE: "none" } },
  { args: [...BACKUPS, "--backup-recipients=none"], env: { ETCD_BACKUP_RECIPIENT: "ops@example.com" } },
  { file: "backup:\n  schedule: daily\nbackup-path: /b\nproxy: off\nauth:\n  user: a" },
  { file: "shared: &shared\n  backup-dir: /b\n<<: *shared" },
])("the unknown names in %j do not stop a member", (given) => {
  expect(parse(given)).toMatchObject({ kind: "config" });
});

test.each<[Given, object]>([
  [{ args: ["--wal-dir=/w", "--wal-dir="] }, { walDir: "" }],
  [{ env: { ETCD_WAL_DIR: "", ETCD_SNAPSHOT_COUNT: "" } }, { walDir: "" }],
  [{ file: "wal-dir:\ncors: ''\nwal_dir: /w" }, { walDir: "" }],
  [
    { args: ["--wal-dir=/w"], env: { ETCD_NAME: "x", ETCD_MAX_WALS: "x" }, file: "" },
    { walDir: "", name: "m" },
  ],
  [{ args: ["--wal-dir", "--pre-vote"] }, { walDir: "--pre-vote" }],
  [{ args: ["--name", "auto-join", "--leader-priority", "-1", "--audit-log", "-"] }, { leaderPriority: -1 }],
])("etcd's own settings stay as in etcd: %j", (given, config) => {
  expect(parse(given)).toMatchObject({ config });
});
