import { join } from "node:path";
import { expect, test } from "vitest";
import { errorText } from "#base";
import { type CommandTable, runCommand, testScenarios } from "#testing";
import { listedMembers, parseInitialCluster } from "./initial-cluster.js";
import { parsePeerUrls } from "./urls.js";

const COMMANDS: CommandTable = {
  "initial-cluster": (words) =>
    [...parseInitialCluster(words.join(" "))].map(([name, urls]) => `${name}: ${urls.join(" ")}`).join("\n"),
  urls: (urls) => parsePeerUrls(urls).join(" "),
};

function run(line: string): string {
  try {
    return runCommand(COMMANDS, line);
  } catch (error) {
    return `error: ${errorText(error)}`;
  }
}

testScenarios(join(import.meta.dirname, "testdata"), () => ({ run }));

test("a member whose name has a trailing space finds itself", () => {
  const initialCluster = "m1 =http://127.0.0.1:1, m2 =http://127.0.0.1:2";
  expect([...listedMembers({ name: "m1 ", initialCluster }).keys()]).toEqual(["m1 ", "m2"]);
});
