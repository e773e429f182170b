// Measures how well the simulation finds each planted bug: how many seeds it takes, and which checker reports
// it. The results are the table in PLANTED-BUGS.md. After a change to the simulation, every bug must be
// found again.

import { bugNamed } from "./bugs/all.js";
import { buildWith } from "./bugs/build.js";
import { Campaign } from "./campaign.js";
import { CampaignTotals } from "./campaign-totals.js";
import type { SeedReport } from "./seed-worker.js";

export interface BugRow {
  readonly bug: string;
  /** Number of seeds up to the one that found the bug; all of them if none did. */
  readonly seeds: number;
  /** The seed that found the bug. */
  readonly found: SeedReport | undefined;
}

export interface BugHunt {
  readonly firstSeed: number;
  readonly seedsMax: number;
  readonly size: number;
  readonly cores: number | undefined;
}

/** Plants one bug and runs seeds in order until one fails. */
export async function findBug(bug: string, hunt: BugHunt): Promise<BugRow> {
  const planted = bugNamed(bug);
  const build = buildWith(planted);
  const firstSeed = Math.max(hunt.firstSeed, planted.firstSeed ?? 0);
  try {
    return await findIn(build.dist, bug, { ...hunt, firstSeed });
  } finally {
    build.remove();
  }
}

async function findIn(dist: string, bug: string, hunt: BugHunt): Promise<BugRow> {
  const totals = await new Campaign({
    totals: new CampaignTotals(hunt.firstSeed),
    lastSeed: hunt.firstSeed + hunt.seedsMax - 1,
    forMs: Number.POSITIVE_INFINITY,
    size: hunt.size,
    dist,
    failuresMax: 1,
    cores: hunt.cores,
    onReport: () => {},
  }).run();
  // Workers run seeds side by side, so more than one may have failed.
  const [found] = totals.failures;
  return { bug, seeds: found === undefined ? totals.seeds : found.seed - hunt.firstSeed + 1, found };
}

const MARKDOWN_HEAD = ["| bug | seeds | found by |", "|---|---|---|"];
const TEXT_MAX = 110;

export function describeRow({ bug, seeds, found }: BugRow): string {
  if (found === undefined) return `| ${bug} | **not in ${seeds}** | |`;
  return `| ${bug} | ${seeds} | ${shorten(found.violations[0])} |`;
}

export function describeTable(rows: readonly BugRow[]): string {
  return [...MARKDOWN_HEAD, ...rows.map(describeRow)].join("\n");
}

/** Shortens the text of a violation to the width of the table. */
function shorten(violation: string): string {
  const text = violation.replaceAll("|", "/").replaceAll("\n", " ");
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX)}…`;
}

const BEGIN = "<!-- planted bugs: begin -->";
const END = "<!-- planted bugs: end -->";

/** Replaces the text between the two markers of a document. Throws if they are missing. */
export function replaceTable(document: string, table: string): string {
  const from = document.indexOf(BEGIN);
  const to = document.indexOf(END);
  if (from < 0 || to < from) throw new Error(`the document has no place for the table: ${BEGIN} … ${END}`);
  return `${document.slice(0, from + BEGIN.length)}\n${table}\n${document.slice(to)}`;
}
