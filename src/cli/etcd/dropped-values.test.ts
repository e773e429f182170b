// Tests that a member uses every value of a repeated flag, or says which it has dropped.

import { generateIdentity, identityToRecipient } from "age-encryption";
import { expect, test } from "vitest";
import type { Environment } from "../flags/index.js";
import { type ParsedArguments, parseArguments } from "./arguments.js";

const KEYS = await Promise.all([0, 1].map(async () => identityToRecipient(await generateIdentity())));

function parse(line: string, env: Environment = {}): ParsedArguments {
  const args = ["--name=m", "--audit-log=stdout", "--backup-dir=/b", ...line.split(" ")];
  return parseArguments(args, env, "0", () => Buffer.from("name: m\n"));
}

/** Returns the warnings about values that have no effect. The member must start. */
function warningsOf(line: string, env?: Environment): string[] {
  const parsed = parse(line, env);
  if (parsed.kind !== "config") throw new Error(`the member does not start: ${JSON.stringify(parsed)}`);
  const warnings = parsed.notices.filter(({ level }) => level === "warn").map(({ message }) => message);
  return warnings.filter((message) => /more than once|ignored|is empty/.test(message));
}

test.each([
  ["client-limits", "clientLimits", ["address=*;leases=1", "user=batch;requests=5"]],
  ["prefix-quotas", "prefixQuotas", ["/a/=1MB", "/b/=2MB"]],
  ["audit-log-read-prefixes", "auditLogReadPrefixes", ["/a/", "/b/"]],
  ["backup-recipients", "backupRecipients", KEYS],
])("the values of a repeated --%s add up, and only the word none clears them", (flag, field, [a, b]) => {
  const outcomeOf = (...values: string[]) => {
    const line = values.map((value) => `--${flag}=${value}`).join(" ");
    const { config } = parse(line) as { config: object };
    return { values: Reflect.get(config, field), warnings: warningsOf(line).length };
  };
  const isRecipients = flag === "backup-recipients";
  const both = { values: [a, b], warnings: isRecipients ? 1 : 0 };
  expect([outcomeOf(a, b), outcomeOf(a, "", b), outcomeOf(a, b, "")]).toEqual([both, both, both]);
  expect(outcomeOf(`${a},${b}`)).toEqual({ values: [a, b], warnings: 0 });
  expect([outcomeOf("", a), outcomeOf(a, ""), outcomeOf(b, "none", a)]).toEqual(
    Array(3).fill({ values: [a], warnings: 0 }),
  );
  expect(outcomeOf(a, b, "none")).toEqual({ values: isRecipients ? ["none"] : [], warnings: 0 });
  // The word was meant to make way for a new value, and not to end the protection.
  expect([outcomeOf(""), outcomeOf(a, "none", "")]).toEqual(Array(2).fill({ values: [], warnings: 1 }));
});

test.each([
  ["--audit-log= --backup-dir=", { auditLog: "stdout", backupDir: "/b" }],
  ["--audit-log=none --backup-dir=none", { auditLog: "", backupDir: "" }],
  ["--auth-root-password-file=f --auth-root-password-file=", { authRootPasswordFile: "f" }],
  ["--wal-dir=/w --wal-dir=", { walDir: "" }],
])("after an earlier value, %s gives %j", (line, config) => {
  expect(parse(line)).toMatchObject({ config });
});

test("repeated feature gates add up, and the last value of a gate counts, as in etcd", () => {
  const line = "--feature-gates=LeaseCheckpoint=true,AllAlpha=true --feature-gates=AllAlpha=false";
  expect(parse(line)).toMatchObject({ config: { featureGates: { LeaseCheckpoint: true, AllAlpha: false } } });
});

test("a repeated --prefix-quotas must not give a pattern twice", () => {
  expect(parse("--prefix-quotas=/a/=1MB,/b/=2MB --prefix-quotas=/a/=3MB")).toMatchObject({
    reason: expect.stringContaining("the pattern is given twice"),
  });
});

test.each([
  ["--cors=http://a:1 --cors=http://b:1", ["--cors is given more than once"]],
  ["--cors=http://a:1 --cors=http://b:1,http://a:1", []],
  ["--name=other", []],
  ["--backup-dir=/c", ["--backup-dir is given more than once"]],
  ["--backup-dir=/b", []],
  ["--audit-log-read-prefixes=", ["--audit-log-read-prefixes is empty"]],
  ["--audit-log-read-prefixes=none --backup-dir=", []],
  [
    "--client-limits=user=a;leases=1 --client-limits=user=a;leases=2",
    ["gives leases= for user=a more than once"],
  ],
  ["--client-limits=user=a;requests=1,user=a;requests=2", ["gives requests= for user=a more than once"]],
  ["--client-limits=user=a;leases=1,user=a;leases=1;requests=5,user=a;bytes=1MB,user=b;leases=2", []],
])("%s warns: %j", (line, parts) => {
  expect(warningsOf(line)).toEqual(parts.map((part) => expect.stringContaining(part)));
});

test("an invalid earlier value of a flag that adds up is an error", () => {
  expect(parse("--client-limits=nonsense --client-limits=user=a;leases=1")).toMatchObject({
    kind: "invalid",
  });
});

test("flags and variables that etcd lacks are reported if a configuration file overrules them", () => {
  expect(warningsOf("--config-file=etcd.yml", { ETCD_CLIENT_LIMITS: "user=a;leases=1" })).toEqual(
    ["ETCD_CLIENT_LIMITS", "--backup-dir", "--audit-log"].map((name) =>
      expect.stringContaining(`${name} is ignored`),
    ),
  );
});
