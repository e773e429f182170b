import { join } from "node:path";
import { expect, test } from "vitest";
import { errorText } from "#base";
import { type CommandTable, runCommand, testScenarios } from "#testing";
import { listedMembers, parseInitialCluster } from "./initial-cluster.js";
import { isParsedByGo, parsePeerUrls } from "./urls.js";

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

test.for([
  "http://10.0.0.4:2380",
  " HTTPS://m4_a.example:2380 ",
  "http://[fd00::4]:2380",
  "http://[::ffff:10.0.0.4]:2380",
  "http://[fe80::1%25eth0]:2380",
  "http://user:p%40@m4:2380?x#y",
  "http://%c3%a4ä:1",
  "unix://localhost:2380",
  "unix:///my files/etcd.sock",
  "unixs:m4.sock",
])("the Go etcd parses %j", (url) => {
  expect(isParsedByGo(url)).toBe(true);
});

test.for([
  "http://[10.0.0.4]:2380",
  "http://[m4.example]:2380",
  "http://[fd00:4]:2380",
  "http://[]:2380",
  "http://[fe80::1%eth0]:2380",
  "http://m4:2380#%zz",
  "http://m4:2380?\x01",
  "http://a b@m4:2380",
  "\ufeffhttp://m4:2380",
  "unix://a b:1",
  "unix://m4:abc",
  "unix:///100%",
])("the Go etcd does not parse %j, although earlier releases accepted it", (url) => {
  expect(parsePeerUrls([url])).toHaveLength(1);
  expect(isParsedByGo(url)).toBe(false);
});
