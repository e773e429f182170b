import { describe, expect, test } from "vitest";
import type { Flag } from "../flags/index.js";
import type { Command } from "./command.js";
import { CommandLineError, findInvocation } from "./find.js";

const text = (name: string, short?: string): Flag => ({ name, short, type: "string", default: "", help: "" });
const bool = (name: string, short?: string): Flag => ({
  name,
  short,
  type: "bool",
  default: false,
  help: "",
});
const run = async (): Promise<undefined> => undefined;

const ROOT: Command<undefined> = {
  name: "tool",
  short: "",
  sharedFlags: [text("write-out", "w"), bool("hex")],
  children: [
    { name: "get", short: "", load: async () => ({ flags: [text("order"), bool("prefix", "p")], run }) },
    { name: "grow", short: "", run },
    {
      name: "lease",
      short: "",
      children: [
        { name: "grant", short: "", flags: [bool("keys")], run },
        { name: "list", short: "", run },
      ],
    },
    { name: "raw", short: "", rawArgs: true, run },
  ],
};

async function call(line: string): Promise<string> {
  const { path, args, flags } = await findInvocation(ROOT, line === "" ? [] : line.split(" "));
  const given = flags.flags.filter(({ name }) => flags.has(name));
  const values = given.map(({ name }) => ` ${name}=${flags.value(name)}`);
  return `${path.map(({ name }) => name).join(".")}(${args.join(",")})${values.join("")}`;
}

async function refusal(line: string): Promise<string> {
  try {
    return `accepted: ${await call(line)}`;
  } catch (error) {
    if (!(error instanceof CommandLineError)) throw error;
    const where = error.path?.map(({ name }) => name).join(".") ?? "unknown";
    return `${where}: ${error.message}`;
  }
}

describe("a command line resolves to its command", () => {
  test.each([
    ["", "tool()"],
    ["get a b", "tool.get(a,b)"],
    ["get a --order up --prefix", "tool.get(a) order=up prefix=true"],
    // Flags may stand before the command, the command's own as well.
    ["--order up get a", "tool.get(a) order=up"],
    ["--hex -w json get a", "tool.get(a) write-out=json hex=true"],
    ["-wjson get -p=false a", "tool.get(a) write-out=json prefix=false"],
    ["get -pwjson a", "tool.get(a) write-out=json prefix=true"],
    ["lease -w json grant --keys 5", "tool.lease.grant(5) write-out=json keys=true"],
    // A prefix that fits one name only.
    ["ge a", "tool.get(a)"],
    ["le li", "tool.lease.list()"],
    ["lease bogus", "tool.lease(bogus)"],
    ["get -- --order lease", "tool.get(--order,lease)"],
    ["raw --nope get", "tool.raw(--nope,get)"],
    ["get get", "tool.get(get)"],
  ])("%s", async (line, expected) => {
    expect(await call(line)).toBe(expected);
  });
});

describe("a command line is rejected", () => {
  test.each([
    ["--nope", "tool: unknown flag: --nope"],
    ["--nope=1 get a", "tool.get: unknown flag: --nope"],
    ["lease --nope", "tool.lease: unknown flag: --nope"],
    ["-z=1 lease", "tool.lease: unknown shorthand flag: 'z' in -z=1"],
    ["get a --order", "tool.get: flag needs an argument: --order"],
    ["get a -w", "tool.get: flag needs an argument: 'w' in -w"],
    ["get --=x", "tool.get: bad flag syntax: --=x"],
    // An unknown flag takes the next word for its value, so the word behind it counts as the command.
    ["--prefix get abcd", 'unknown: unknown command "abcd" for "tool"'],
    ["gte", 'unknown: unknown command "gte" for "tool"\n\nDid you mean this?\n\tget\n'],
    ["g", 'unknown: unknown command "g" for "tool"\n\nDid you mean this?\n\tget\n\tgrow\n'],
  ])("%s", async (line, expected) => {
    expect(await refusal(line)).toBe(expected);
  });
});
