// Tests how a member's settings file is read, with a directory tree in place of the machine.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { MemberSettings } from "./member-settings.js";
import { path, root, setUp, tearDown } from "./testkit.js";

beforeEach(setUp);
afterEach(tearDown);

function write(name: string, content: string | Buffer): string {
  mkdirSync(dirname(path(name)), { recursive: true });
  writeFileSync(path(name), content);
  return path(name);
}

const read = (content: string | Buffer, name = "settings") =>
  new MemberSettings(write(name, content), { root, versionOf: () => "", systemctl: () => "" });

test.each([
  "# ETCD_NAME=old\nETCD_NAME=m1\nETCD_DATA_DIR=/a b",
  "\ufeffETCD_NAME=\"m1\"\r\nETCD_DATA_DIR='/a b' \r\n",
  'export ETCD_NAME=m1\nexport ETCD_DATA_DIR="/a b"',
  "DAEMON_ARGS=\"--name m1 --data-dir '/a b'\"",
  Buffer.from("\ufeffETCD_NAME=m1\r\nETCD_DATA_DIR=/a b", "utf16le"),
  "ETCD_CONFIG_FILE=/etc/etcd.yml\nETCD_NAME=ignored",
  "\ufeff# ETCD_NAME=old\r\nname: m1\r\ndata-dir: /a b\r\n",
  '{"name": "m1", "data-dir": "/a b"}',
])("spelling %# gives the same settings", (content) => {
  write("etc/etcd.yml", "name: m1\ndata-dir: /a b");
  const { config, dataDir } = read(content);
  expect([config.name, dataDir]).toEqual(["m1", "/a b"]);
});

test.each([
  ["", "sets no data directory"],
  ["ETCD_DATA_DIR=data", "working directory is unknown"],
  ["ETCD_AUTO_JOIN=maybe", "ETCD_AUTO_JOIN"],
  ["ETCD_NAME=a\nDAEMON_ARGS=--name=b", "ETCD_NAME: conflicting"],
  ["DAEMON_ARGS=--nmae=b", "nmae"],
  ["some text", "not a mapping"],
])("%j is rejected", (content, reason) => {
  expect(() => read(content).dataDir).toThrow(reason);
});

test("the error for a directory names it", () => {
  expect(() => new MemberSettings(root)).toThrow(root);
});

test("the installed unit completes only the files that it uses", () => {
  write(
    "lib/systemd/system/etcd.service",
    readFileSync(`${import.meta.dirname}/../../../contrib/systemd/etcd.service`),
  );
  write("etc/passwd", "etcd:x:110:120::/:/bin/false");
  const { dataDir, backups, account } = read("ETCD_BACKUP_DIR=saved", "etc/default/etcd");
  expect([dataDir, backups, account?.uid]).toEqual(["/var/lib/etcd/default", "/var/lib/etcd/saved", 110]);
  expect(read("ETCD_NAME=other").account).toBeUndefined();
  write("etc/default/etcd", "ETCD_CONFIG_FILE=/etc/etcd.yml");
  expect(read("name: m1", "etc/etcd.yml").dataDir).toBe("/var/lib/etcd/m1.etcd");
});

test("beside a YAML file, the member's variables count, and the caller's do not", () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("ETCD_BACKUP_DIR", "/caller");
  expect(read("data-dir: /d").backups).toBe("");
  expect(read("backup-dir: /file").backups).toBe("/file");
  expect(read("ETCD_DATA_DIR=/d").backups).toBe("");
  write("etc/etcd.yml", "data-dir: /d");
  expect(read("ETCD_CONFIG_FILE=/etc/etcd.yml\nETCD_BACKUP_DIR=/file").backups).toBe("/file");
  write(
    "lib/systemd/system/etcd.service",
    "[Service]\nEnvironment=ETCD_BACKUP_DIR=/unit\nExecStart=/usr/bin/etcd --config-file /etc/etcd.yml",
  );
  expect(read("data-dir: /d", "etc/etcd.yml").backups).toBe("/unit");
});

test("the caller's S3 credentials are not mixed with the member's", () => {
  const settings = read("ETCD_NAME=m1\nAWS_REGION=r\nAWS_ACCESS_KEY_ID=member\nAWS_SESSION_TOKEN=t");
  const [none, own] = [{}, { AWS_ACCESS_KEY_ID: "own" }];
  for (const env of [none, own]) settings.exportS3Variables(env);
  expect(none).toEqual({ AWS_REGION: "r", AWS_ACCESS_KEY_ID: "member", AWS_SESSION_TOKEN: "t" });
  expect(own).toEqual({ AWS_REGION: "r", AWS_ACCESS_KEY_ID: "own" });
});

test("on an adopted machine, the manual's path stands for the member's record with its overrides", () => {
  write("etc/etcd-ts/etcd.env", "ETCD_NAME=m1\nETCD_DATA_DIR=/data\nETCD_LOG_LEVEL=warn");
  write("etc/etcd-ts/overrides.env", "ETCD_OVERRIDE_LOG_LEVEL=debug\n");
  const { config, dataDir } = new MemberSettings("/etc/default/etcd", {
    root,
    versionOf: () => "",
    systemctl: () => "",
  });
  expect([config.name, config.logLevel, dataDir]).toEqual(["m1", "debug", "/data"]);
  expect(read("ETCD_NAME=other").config.name).toBe("other");
});
