// Runs every class of attack in turn while an honest client sends 200 requests per second. The member must
// not exit or lose its leadership, the honest client must be served, attackers must be disconnected, and
// memory must be released afterwards.
//
//   npm run suite attack                          all, full size
//   npm run suite attack -- --size short          the same in about a minute
//   npm run suite attack -- --only put-flood      one, or several with commas
//   npm run suite attack -- --port tls            over TLS
//   npm run suite attack -- --members 3           on the leader of a cluster of three
//
// How long things take is printed beside its limit, and not judged: that depends on the machine.

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Arena } from "./arena.js";
import { ATTACKS, LOGIN_ATTACKS } from "./attacks.js";
import type { Phase } from "./bystander.js";
import { fill } from "./heavy-requests.js";
import { type Attack, pause, type Report, type Size } from "./member.js";
import { AFTER_MAX_MB, printTable, type Row } from "./table.js";

const SIZES: Readonly<Record<string, Size>> = {
  full: {
    ...{ bigKeys: 104, manyKeys: 30_000, connections: 20, readers: 50 },
    ...{ crowd: 10_000, snapshots: 150, floodMs: 10_000 },
  },
  short: {
    ...{ bigKeys: 40, manyKeys: 30_000, connections: 5, readers: 10 },
    ...{ crowd: 1_000, snapshots: 15, floodMs: 1_500 },
  },
};
const size = SIZES[process.env.ATTACK_SIZE || "short"];
const members = Number(process.env.ATTACK_MEMBERS || 1);
const isTls = process.env.ATTACK_PORT === "tls";
const only = process.env.ATTACK_ONLY ? process.env.ATTACK_ONLY.split(",") : undefined;

const QUIET_MS = 1_000;
const MEMORY_BACK_MS = 60_000;
const CALM_MS = 50;
const CALM_PHASES_MAX = 30;

async function quietPhase({ bystander }: Arena): Promise<Phase> {
  await bystander.phase();
  await pause(QUIET_MS);
  return bystander.phase();
}

/** Waits until the disk has taken in what was written to it: until then every sync is slow. */
async function calmDisk(arena: Arena): Promise<void> {
  for (let i = 0; i < CALM_PHASES_MAX; i++) if ((await quietPhase(arena)).max < CALM_MS) return;
}

/** Waits until the memory is back. @returns the last reading */
async function settledMemory(arena: Arena, before: number): Promise<number> {
  const end = Date.now() + MEMORY_BACK_MS;
  while (arena.memoryMb > before + AFTER_MAX_MB && Date.now() < end) await pause(250);
  return arena.memoryMb;
}

function judge({ cutAfterMs = [], stoodStill }: Report, { errors }: Phase, row: Row): void {
  if (stoodStill !== true) expect(errors).toEqual([]);
  expect(cutAfterMs.filter((time) => !Number.isFinite(time))).toEqual([]);
  expect(row.after).toBeLessThanOrEqual(AFTER_MAX_MB);
}

const GROUNDS = [
  { who: "a member", hasUsers: false, attacks: chosenOf(ATTACKS) },
  { who: "a member with users", hasUsers: true, attacks: chosenOf(LOGIN_ATTACKS) },
];

function chosenOf(attacks: Readonly<Record<string, Attack>>): [string, Attack][] {
  return Object.entries(attacks).filter(([name]) => only === undefined || only.includes(name));
}

describe.skipIf(process.platform !== "linux").each(GROUNDS.filter(({ attacks }) => attacks.length > 0))(
  "$who under attack",
  ({ hasUsers, attacks }) => {
    const rows: Row[] = [];
    let arena: Arena;

    beforeAll(async () => {
      arena = await Arena.start({ size, members, isTls, hasUsers });
      if (!hasUsers) await arena.member.withConnection((connection) => fill(connection, size));
      await calmDisk(arena);
    }, 120_000);

    afterAll(async () => {
      if (rows.length > 0) process.stdout.write(`\n${printTable(rows)}\n`);
      await arena?.stop();
    });

    async function run(name: string, attack: Attack): Promise<void> {
      const quiet = await quietPhase(arena);
      const leaders = await arena.leaders();
      const before = arena.memoryMb;
      const processorBefore = arena.processorSeconds;
      arena.peakMb = before;
      const report = await attack(arena.member);
      expect(arena.hasEnded, arena.log.slice(-2000)).toBe(false);
      const during = await arena.bystander.phase();
      const processor = arena.processorSeconds - processorBefore;
      const peak = arena.peakMb - before;
      const after = (await settledMemory(arena, before)) - before;
      const cut = report.cutAfterMs === undefined ? undefined : Math.max(...report.cutAfterMs);
      // A member that stands still serves no client.
      const { p99, max } = report.stoodStill === true ? { p99: undefined, max: undefined } : during;
      const row = { name, quietP99: quiet.p99, p99, max, peak, after, cut, processor };
      rows.push(row);
      process.stdout.write(`${name}: ${report.saw}\n`);
      judge(report, during, row);
      expect(await arena.leaders(), "an election").toBe(leaders);
    }

    test.each(attacks)("%s", { timeout: 300_000 }, run);
  },
);
