// Tests that flag values are accepted in the spellings that people type, by comparing each with its canonical
// form. etcd 3.7 either accepts these spellings too, or rejects them.

import { describe, expect, test } from "vitest";
import { advertisedUrls, type EtcdConfig } from "#embed";
import { parseArguments } from "./arguments.js";

function configOf(args: readonly string[], env: Record<string, string> = {}): EtcdConfig {
  const parsed = parseArguments(args, env, "");
  if (parsed.kind !== "config") throw new Error(JSON.stringify(parsed));
  return parsed.config;
}

function refusal(...args: string[]): string {
  const parsed = parseArguments(args, {}, "");
  if (parsed.kind === "print") return parsed.stderr.split("\n")[0];
  return parsed.kind === "invalid" ? parsed.reason : "";
}

test.each([
  ["--log-level=WARN", "--log-level=warn"],
  ["--log-level=Warning", "--log-level=warn"],
  ["--log-level=DPanic", "--log-level=fatal"],
  ["--log-format=Console", "--log-format=console"],
  ["--logger=ZAP", "--logger=zap"],
  ["--log-outputs=STDERR,", "--log-outputs=stderr"],
  ["--metrics=Extensive", "--metrics=extensive"],
  ["--initial-cluster-state=Existing", "--initial-cluster-state=existing"],
  ["--auto-compaction-mode=Revision", "--auto-compaction-mode=revision"],
  ["--tls-min-version=tls1.3", "--tls-min-version=TLS1.3"],
  ["--max-txn-ops=1_000", "--max-txn-ops=1000"],
  ["--max-txn-ops=0x_ff", "--max-txn-ops=255"],
  ["--max-txn-ops=0b11", "--max-txn-ops=3"],
  ["--pre-vote=F", "--pre-vote=false"],
  ["--corrupt-check-time=+1h30m", "--corrupt-check-time=90m"],
  ["--listen-peer-urls=HTTP://127.0.0.1:1 ,", "--listen-peer-urls=http://127.0.0.1:1"],
  ["--host-whitelist=a.example, b.example,", "--host-whitelist=a.example,b.example"],
  ["--peer-cert-allowed-cn= a , b,", "--peer-cert-allowed-cn=a,b"],
])("%s means %s", (typed, meant) => {
  expect(configOf([typed])).toEqual(configOf([meant]));
});

test.each([
  ...["log-level", "log-format", "log-outputs", "metrics", "initial-cluster-state", "v2-deprecation"],
  ...[
    "auto-compaction-retention",
    "listen-peer-urls",
    "initial-advertise-peer-urls",
    "cors",
    "host-whitelist",
    "distributed-tracing-address",
  ],
])("an empty --%s counts as unset", (name) => {
  expect(configOf([`--${name}=`])).toEqual(configOf([]));
});

test("a variable with a Windows line ending is accepted", () => {
  expect(configOf([], { ETCD_NAME: "m1\r", ETCD_WAL_DIR: "\r" })).toEqual(configOf(["--name=m1"]));
});

describe("the error names the value:", () => {
  test.each([
    ["--max-txn-ops=1__0", 'invalid value "1__0" for flag -max-txn-ops: parse error'],
    [
      "--memory-limit-bytes=512Mi",
      'invalid value "512Mi" for flag -memory-limit-bytes: parse error: write it in bytes, as 536870912',
    ],
    ["--max-txn-ops=0128", 'invalid value "0128" for flag -max-txn-ops: parse error'],
    [
      "--name=M\udcfcller",
      'invalid value "M\\udcfcller" for flag -name: the value has bytes that are not UTF-8',
    ],
    [
      "--listen-peer-urls=http://127.0.0.1:http",
      'invalid value "http://127.0.0.1:http" for flag -listen-peer-urls: parse "http://127.0.0.1:http": invalid port ":http" after host',
    ],
    ["--discovery-token=x", "both --discovery-token and --discovery-endpoints must be set"],
  ])("%s", (flag, reason) => {
    expect(refusal(flag)).toBe(reason);
  });
});

test("the default client URL is replaced by the host's address even if it is given explicitly", () => {
  const advertised = (listen: string, url: string): string[] =>
    configOf([`--listen-client-urls=${listen}`, `--advertise-client-urls=${url}`]).advertiseClientUrls;
  const [all, localhost] = ["http://0.0.0.0:2379", "http://localhost:2379"];
  // A machine without a default route keeps the default.
  expect(advertised(all, localhost)).toEqual(advertisedUrls([all], [localhost]));
  expect(advertised(all, "http://127.0.0.1:2379")).toEqual(["http://127.0.0.1:2379"]);
  expect(advertised("http://127.0.0.1:2379", localhost)).toEqual([localhost]);
});
