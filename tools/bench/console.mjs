#!/usr/bin/env node
// Measures the web console in Chromium, on a member with many keys and leases: how long each screen takes from
// the navigation in a new tab to its first rows, how long until it has loaded everything, and how many requests the
// tab sends until then and while it stays open.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { chromium } from "playwright-core";
import { Ports } from "./endpoints.mjs";
import { Members } from "./members.mjs";
import { bytesField, LEASE_GRANT, leaseGrantRequest, numberField, putRequest, TXN } from "./messages.mjs";
import { median } from "./report.mjs";

const USAGE = `usage: node tools/bench/console.mjs [options]

  --keys N     (default 500000)
  --leases N   each has one of the keys (default 50000)
  --rounds N   how often each screen is opened; the time is their median (default 3)
  --seconds N  for how long the requests of the last tab are counted, once it has loaded (default 20)`;

const KEYS_PER_TXN = 100;
const KEYS_PER_DIRECTORY = 5000;
const IN_FLIGHT = 64;
const VALUE = Buffer.from(JSON.stringify({ state: "running", note: "x".repeat(70) }));
const DEADLINE_MS = 120_000;
/** Matches while anything is being loaded or scanned. */
const LOADING = ".loading, progress";

/** The address of each screen, and a selector for its first rows. Changes has no rows until a key changes. */
const SCREENS = {
  Members: ["#/members", "tbody tr"],
  Keys: ["#/keys", ".tree .row"],
  "A directory": ["#/keys//0/", ".detail .row"],
  "A key and its lease": ["#/keys//0/0", ".lease dd"],
  Find: ["#/keys/?find=7", ".found li"],
  Sizes: ["#/keys/?sizes=", "tbody tr"],
  History: ["#/keys/?history=/0/", "article.version"],
  Changes: ["#/watch", ".watch p[role=status]"],
  Leases: ["#/leases", "tbody .found li"],
  "Leases of a prefix": ["#/leases//0/", "tbody .found li"],
  Clients: ["#/clients", "tbody tr"],
  Users: ["#/users", ".users h1"],
};

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "500000" },
    leases: { type: "string", default: "50000" },
    rounds: { type: "string", default: "3" },
    seconds: { type: "string", default: "20" },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}

const directory = mkdtempSync(join(tmpdir(), "bench-console-"));
const members = new Members("console", [process.execPath, resolve(import.meta.dirname, "../../bin/etcd")]);
members.adjust = async ({ flags }) => void flags.push("--enable-console");
process.once("exit", () => members.kill());
const executablePath = process.env.CHROMIUM_BIN ?? "/usr/bin/chromium";
const browser = await chromium.launch({ executablePath, args: ["--no-sandbox"] });
try {
  await members.start(1, directory, new Ports());
  const [member] = members.all;
  await fill(member, Number(values.keys), Number(values.leases));
  console.log(
    "| screen | first rows | requests until then | loaded | requests until then | requests a second afterwards |\n|---|---|---|---|---|---|",
  );
  for (const [name, [view, rows]] of Object.entries(SCREENS)) {
    const visits = [];
    for (let left = Number(values.rounds); left > 0; left--)
      visits.push(
        await visit(`${member.origin}/console/${view}`, rows, left === 1 ? Number(values.seconds) : 0),
      );
    const [first, loaded] = ["first", "loaded"].map(
      (stage) =>
        `${Math.round(median(visits.map((one) => one[stage].ms)))} ms | ${visits.at(-1)[stage].requests}`,
    );
    console.log(`| ${name} | ${first} | ${loaded} | ${visits.at(-1).rate.toFixed(1)} |`);
  }
} finally {
  await browser.close();
  await members.stop();
  rmSync(directory, { recursive: true, force: true });
}

async function fill(member, keys, leases) {
  const client = await member.dial();
  const send = async (method, count, request) => {
    let next = 0;
    const sender = async () => {
      while (next < count) await client.unary(method, request(next++));
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, sender));
  };
  const put = (i) => {
    const key = Buffer.from(`/${Math.floor(i / KEYS_PER_DIRECTORY)}/${i}`);
    const request = Buffer.concat([putRequest(key, VALUE), numberField(3, i < leases ? i + 1 : 0)]);
    return bytesField(2, bytesField(2, request));
  };
  await send(LEASE_GRANT, leases, (i) => leaseGrantRequest(i + 1, 36_000));
  await send(TXN, Math.ceil(keys / KEYS_PER_TXN), (i) =>
    Buffer.concat(Array.from({ length: KEYS_PER_TXN }, (_, at) => put(i * KEYS_PER_TXN + at))),
  );
  client.close();
}

/** Opens a screen with an empty cache. The requests include those for the page's files. */
async function visit(url, rows, seconds) {
  const page = await browser.newPage();
  let requests = 0;
  page.on("request", () => requests++);
  await page.goto(url, { waitUntil: "commit" });
  const until = async (selector, isPresent) => {
    const ms = await page.evaluate(
      async ([selector, isPresent, deadlineMs]) => {
        while ((document.querySelector(selector) !== null) !== isPresent) {
          if (performance.now() > deadlineMs) throw new Error(`${location.hash} does not load: ${selector}`);
          await new Promise(requestAnimationFrame);
        }
        return performance.now();
      },
      [selector, isPresent, DEADLINE_MS],
    );
    return { ms, requests };
  };
  const first = await until(rows, true);
  const loaded = await until(LOADING, false);
  await sleep(seconds * 1000);
  const rate = (requests - loaded.requests) / seconds;
  await page.close();
  return { first, loaded, rate };
}
