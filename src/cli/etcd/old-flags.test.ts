import { expect, test } from "vitest";
import { type ParsedArguments, parseArguments } from "./arguments.js";

function accepted(parsed: ParsedArguments): Extract<ParsedArguments, { kind: "config" }> {
  if (parsed.kind !== "config") throw new Error(JSON.stringify(parsed));
  return parsed;
}

const parse = (line: string) => accepted(parseArguments(line.split(" ").filter(Boolean), {}, ""));
const warningsOf = (line: string): unknown[] =>
  parse(line).notices.flatMap(({ fields }) => ("flag" in fields ? [fields] : []));

test.each([
  ["--experimental-watch-progress-notify-interval=5s", "--watch-progress-notify-interval=5s"],
  ["--experimental-compaction-batch-limit 7", "--compaction-batch-limit=7"],
  ["--experimental-peer-skip-client-san-verification", "--peer-skip-client-san-verification"],
  ["--experimental-initial-corrupt-check=false", "--feature-gates=InitialCorruptCheck=false"],
  ["--experimental-enable-lease-checkpoint", "--feature-gates=LeaseCheckpoint=true"],
  ["--log-output=stdout", "--log-outputs=stdout"],
  ["--debug", "--log-level=debug"],
])("%s means %s, and a warning says so", (old, current) => {
  expect(parse(old).config).toEqual(parse(current).config);
  expect(parse(old).config).not.toEqual(parse("").config);
  const successor = expect.toSatisfy((text: string) => current.startsWith(text));
  expect(warningsOf(old)).toEqual([{ flag: old.split(/[= ]/)[0], successor }]);
});

test("old names work in the environment and in the configuration file", () => {
  const { config } = parse("--corrupt-check-time=1m --feature-gates=InitialCorruptCheck=true");
  const env = { ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME: "1m", ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true" };
  expect(accepted(parseArguments([], env, "")).config).toEqual(config);
  const file = "experimental-corrupt-check-time: 60000000000\nexperimental-initial-corrupt-check: true\n";
  const fromFile = parseArguments(["--config-file=etcd.yml"], {}, "", () => Buffer.from(file));
  expect(accepted(fromFile).config).toEqual(config);
});

test("a successor that is given too takes precedence, and other gates stay", () => {
  const current = "--max-learners=3 --feature-gates=InitialCorruptCheck=false,LeaseCheckpoint=true";
  const old = "--experimental-max-learners=2 --experimental-initial-corrupt-check";
  expect(parse(`${old} ${current}`).config).toEqual(parse(current).config);
  const overridden = { ignored: "its successor is set too" };
  expect(warningsOf(`${old} ${current}`)).toMatchObject([overridden, overridden]);
});

test("flags of the v2 API have no effect, but --proxy=on is rejected", () => {
  const line = "--enable-v2 --proxy=off --proxy-failure-wait 5000";
  expect(parse(line).config).toEqual(parse("").config);
  expect(warningsOf(line)).toHaveLength(3);
  const reason = expect.stringContaining("etcd grpc-proxy");
  expect(parseArguments(["--proxy=on"], {}, "")).toMatchObject({ kind: "invalid", reason });
});

/** A setting with "=" is a variable, and any other is a line of the configuration file. */
function parseSettings(...settings: string[]): ParsedArguments {
  if (settings[0].includes("="))
    return parseArguments([], Object.fromEntries(settings.map((one) => one.split("="))), "");
  const reads = [Buffer.from(settings.join("\n"))];
  return parseArguments(["--config-file=/dev/stdin"], {}, "", () => reads.pop() ?? Buffer.alloc(0));
}

test.each([
  ["log-output: default", "log-output"],
  ["proxy: off", "proxy"],
  ["experimental-corrupt-check-time: often", "experimental-corrupt-check-time"],
  ["ETCD_ENABLE_V2=no", "enable-v2"],
  ["ETCD_PROXY=false", "proxy"],
  ["ETCD_LOG_OUTPUT=systemd/journal", "log-output"],
  ["ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT_PERSIST=true", "experimental-enable-lease-checkpoint-persist"],
])("the invalid leftover %s is ignored with a warning, and valid ones still apply", (leftover, setting) => {
  const valid = leftover.includes("=") ? "ETCD_EXPERIMENTAL_MAX_LEARNERS=3" : "experimental-max-learners: 3";
  const { config, notices } = accepted(parseSettings(leftover, valid));
  expect(config).toEqual(parse("--max-learners=3").config);
  expect(notices.filter(({ fields }) => "setting" in fields)).toMatchObject([
    { level: "warn", fields: { setting, error: expect.any(String) } },
  ]);
});

test("an invalid current setting is reported instead of an invalid leftover", () => {
  const reason = expect.stringContaining("ETCD_MAX_LEARNERS");
  expect(parseSettings("ETCD_MAX_LEARNERS=x", "ETCD_ENABLE_V2=no")).toMatchObject({
    kind: "invalid",
    reason,
  });
});

test("v2 discovery is rejected with its successor", () => {
  const stderr = expect.stringContaining("-discovery. It was removed: use --discovery-token");
  expect(parseArguments(["--discovery=x"], {}, "")).toMatchObject({ kind: "print", code: 2, stderr });
});
