// Tests that a restore and a recovery go below no revision that they can see, although it is ahead of the clock.

import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { until } from "#testing";
import { DirectoryStore } from "../../backup/store/directory-store.js";
import { etcdutl, path, setUp, start, stop, tearDown, urls } from "./testkit.js";

const AHEAD = 1e15;
const bumpBy = (amount: number): string[] => [`--bump-revision=${amount}`, "--mark-compacted"];
const restore = (...args: string[]): Promise<string> =>
  etcdutl(
    "snapshot",
    "restore",
    path("saved.db"),
    "--skip-hash-check",
    "--config-file",
    path("settings"),
    ...args,
  );

function changeSettings(changes: object): void {
  const settings = JSON.parse(readFileSync(path("settings"), "utf8"));
  writeFileSync(path("settings"), JSON.stringify({ ...settings, ...changes }));
}

async function serve(more = {}): Promise<number> {
  const { header } = await (await start(0, [0], more)).kv.put("k", "v");
  if ("backupDir" in more)
    await until(() => readdirSync(path("backups")).some((name) => name.endsWith(".db")));
  await stop(0);
  return header.revision;
}

beforeEach(async () => {
  await setUp();
  mkdirSync(path("backups"));
  const settings = {
    name: "m0",
    "data-dir": path("d0"),
    "backup-dir": path("backups"),
    "initial-advertise-peer-urls": urls[0],
    "initial-cluster": `m0=${urls[0]}`,
  };
  writeFileSync(path("settings"), JSON.stringify(settings));
  await serve();
  cpSync(path("d0/member/snap/db"), path("saved.db"));
  cpSync(path("d0/member"), path("original"), { recursive: true });
  expect(await restore(...bumpBy(AHEAD))).toContain("exit 0");
});
afterEach(tearDown);

const RUNS: [string, () => Promise<string>, outcome: "above" | "below" | "rejected"][] = [
  ["a restore over the data", () => serve().then(() => restore()), "above"],
  ["a restore with too small an amount", () => serve().then(() => restore(...bumpBy(1000))), "rejected"],
  ["a restore with a sufficient amount", () => serve().then(() => restore(...bumpBy(2 * AHEAD))), "above"],
  ["a restore that is told not to bump", () => serve().then(() => restore("--auto-bump=false")), "below"],
  ["a restore over data that has never served", () => restore(...bumpBy(1000)), "below"],
  [
    "a restore after another has moved the data aside",
    () => serve().then(() => restore("--auto-bump=false").then(() => restore())),
    "above",
  ],
  [
    "a restore of a file from elsewhere, when only the member's backups are left",
    async () => {
      await serve({ backupDir: path("backups") });
      rmSync(path("d0"), { recursive: true });
      return restore();
    },
    "above",
  ],
  [
    "a restore of a file, although a relative backup directory cannot be found",
    async () => {
      await serve();
      changeSettings({ "backup-dir": "backups" });
      return restore();
    },
    "above",
  ],
  [
    "a restore of a file, although the backup location does not respond",
    async () => {
      await serve();
      const list = vi.spyOn(DirectoryStore.prototype, "list").mockReturnValue(new Promise(() => {}));
      return restore().finally(() => list.mockRestore());
    },
    "above",
  ],
  [
    "a recovery beside an abandoned one",
    async () => {
      await serve();
      mkdirSync(path("d0/abandoned-1"));
      renameSync(path("d0/member"), path("d0/abandoned-1/member"));
      renameSync(path("original"), path("d0/member"));
      return etcdutl("recover", "--data-dir", path("d0"));
    },
    "above",
  ],
];

test.each(RUNS)("%s", async (_, run, outcome) => {
  expect(await run()).toMatch(outcome === "rejected" ? /has served revision \d{16}.*exit 1/s : /exit 0/);
  // A rejected restore leaves the data as it was.
  expect((await serve()) > AHEAD + 3).toBe(outcome !== "below");
});

test("the error for too small an amount leads to one command for all members", async () => {
  await serve();
  changeSettings({ "initial-cluster": `m0=${urls[0]},m1=${urls[1]}` });
  const members = ["--initial-cluster", `m0=${urls[0]},m1=${urls[1]}`];
  const error = await restore(...members, ...bumpBy(1000));
  // An amount of its own would depend on this member's data and clock.
  expect(error).not.toMatch(/with --bump-revision \d/);
  expect(error).toContain("without --bump-revision and --mark-compacted");
  const [, amount] = /restore .* --bump-revision (\d+)/.exec(await restore(...members))!;
  expect(Number(amount)).toBeGreaterThan(AHEAD);
  expect(await restore(...members, ...bumpBy(Number(amount)))).toContain("exit 0");
});
