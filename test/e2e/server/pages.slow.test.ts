// The commands of README.md and docs/tour.md, typed one after the other as a reader types them, print what
// the pages say. Compared without what differs from run to run: ids, ports and times.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterEach, expect, test } from "vitest";
import { newMember, ownBin, type Target } from "../../support/index.js";

const ROOT = resolve(import.meta.dirname, "../../..");
const END = "-- end of a command --";
/** Not every machine has curl. */
const CURL = `curl() { node -e '
  const [url, , body] = process.argv.slice(2);
  fetch(url, body && { method: "POST", body }).then((got) => got.text()).then((text) => process.stdout.write(text));
' -- "$@"; }`;

let member: Target;
let folder: string;

afterEach(async () => {
  await member.destroy();
  rmSync(folder, { recursive: true });
});

/**
 * Commands with their output, from blocks of the kind `console`. What needs `npm run cluster` is left to its
 * own test.
 */
function commandsOf(page: string): string[][] {
  const blocks = [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```console\n(.*?)^```$/gms)];
  return blocks
    .map(([, text]) => text)
    .filter((text) => !/npm run cluster|ETCDCTL_ENDPOINTS/.test(text))
    .flatMap((text) => text.slice(2).split(/^\$ /m))
    .map((text) => [text.slice(0, text.indexOf("\n")), text.slice(text.indexOf("\n") + 1)]);
}

/** A watch goes on until it is stopped, so it runs beside the script until it has printed the event. */
function scriptOf(command: string): string {
  if (!command.includes(" watch ")) return command;
  return `${command} > events & watch=$!
    until curl -s http://127.0.0.1:2379/metrics | grep -q '^etcd_debugging_mvcc_watcher_total 1'; do sleep 0.1; done
    bin/etcdctl put app/c 3 > put
    until grep -q 3 events; do sleep 0.1; done
    kill $watch; cat events`;
}

function comparable(text: string): string {
  return text
    .replace(/127\.0\.0\.1|localhost/g, "HOST")
    .replace(/:\d{4,5}\b/g, ":PORT")
    .replace(/\b[\d.]+(ms|s)\b/g, "TIME")
    .replace(/\b\d+ kB\b/g, "SIZE")
    .replace(/^[0-9a-f]{1,8}(?=, \d+, )/m, "HASH")
    .replace(/\b(?=\w*\d)([0-9a-f]{7,16}|\d{17,20})\b/g, "ID")
    .replace(/─+| +/g, " ");
}

test.each(["README.md", "docs/tour.md"])("%s", async (page) => {
  member = newMember("process");
  await member.start();
  folder = mkdtempSync(join(tmpdir(), "etcd-test-pages-"));
  symlinkSync(ownBin(), join(folder, "bin"));
  const commands = commandsOf(page);
  const port = member.endpoint.split(":")[1];
  const lines = commands.flatMap(([command]) => [scriptOf(command), `echo "${END}"`]);
  const printed = execFileSync("sh", ["-c", [CURL, ...lines].join("\n").replaceAll(":2379", `:${port}`)], {
    cwd: folder,
    encoding: "utf8",
    env: { ...process.env, ETCDCTL_ENDPOINTS: member.endpoint },
    stdio: ["ignore", "pipe", "ignore"],
  });
  const outputs = printed.split(`${END}\n`);
  expect(commands.length).toBeGreaterThan(2);
  const seen = commands.map(([command], i) => [command, comparable(outputs[i])]);
  // JSON over HTTP ends without a line feed.
  const ended = seen.map(([command, text]) => [command, /(^|\n)$/.test(text) ? text : `${text}\n`]);
  expect(ended).toEqual(commands.map(([command, output]) => [command, comparable(output)]));
});
