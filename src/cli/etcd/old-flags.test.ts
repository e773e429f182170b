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

test("flags of the v2 API have no effect, but a proxy never becomes a member", () => {
  const line = "--enable-v2 --proxy=off --proxy-failure-wait 5000";
  expect(parse(line).config).toEqual(parse("").config);
  expect(warningsOf(line)).toHaveLength(3);
  const reason = expect.stringContaining("etcd grpc-proxy");
  expect(parseArguments([], { ETCD_PROXY: "on" }, "")).toMatchObject({ kind: "invalid", reason });
});

test("v2 discovery is rejected with its successor", () => {
  const stderr = expect.stringContaining("-discovery. It was removed: use --discovery-token");
  expect(parseArguments(["--discovery=x"], {}, "")).toMatchObject({ kind: "print", code: 2, stderr });
});
