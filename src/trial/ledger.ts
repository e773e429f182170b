// Accumulates what a trial has applied, compared and missed, across all its snapshots, and turns that into
// the report. This file is pure.

import { formatTime } from "#base";
import { memoryNeeded, residentMemory } from "#config";
import { SEGMENT_BYTES } from "#storage";
import { GAPS_MAX } from "./limits.js";
import {
  type Comparisons,
  type Difference,
  type Evidence,
  type Finding,
  type Gap,
  NOT_MEASURED,
  nextStepOf,
  notComparedIn,
  type Report,
  SUBJECTS,
  type Subject,
  verdictOf,
} from "./report.js";

/** The segments that a member retains, the open one, and the next one. */
const WAL_SEGMENTS = 7;

export class Ledger implements Evidence {
  isFinished = false;
  failure: string | null = null;
  difference: Difference | null = null;
  revisionsEqual = 0;
  readonly gaps: Gap[] = [];
  readonly comparisons = Object.fromEntries(
    SUBJECTS.map((subject) => [
      subject,
      { equal: 0, failed: 0, lastIndex: 0, notCompared: "the trial ended before its last round" },
    ]),
  ) as Record<Subject, Comparisons>;
  readonly kinds = new Map<string, number>();
  etcdVersion = "";
  snapshots = 0;
  /** The last entry that the copy has applied, and the last that the member has. */
  index = 0;
  memberIndex = 0;
  keysMax = 0;
  indexBytesMax = 0;
  databaseBytesMax = 0;
  etcdDatabaseBytesMax = 0;
  applyMs = 0;
  longestHashMs = 0;
  private readonly findings = new Map<string, Finding>();

  constructor(
    readonly comparesHashes: boolean,
    private readonly startedAtMs: number,
  ) {
    if (!comparesHashes) this.comparisons.hash.notCompared = "hashes were turned off";
  }

  addGap(gap: Gap): void {
    if (gap.to < gap.from) return;
    const last = this.gaps.findLast(({ of }) => of === gap.of);
    const continues = last?.to === gap.from - 1 && last.reason === gap.reason;
    if (last !== undefined && (continues || this.gaps.length >= GAPS_MAX))
      last.to = Math.max(last.to, gap.to);
    else this.gaps.push({ ...gap });
  }

  /** @param index the entry in which it was seen, if any */
  addFinding(finding: Finding, index?: number): void {
    const known = this.findings.get(finding.description);
    if (known?.entries !== undefined) known.entries.count++;
    if (known !== undefined) return;
    const entries = index === undefined ? undefined : { count: 1, firstIndex: index };
    this.findings.set(finding.description, { ...finding, entries });
  }

  /** @param followedMs the time since the first snapshot was requested */
  report(followedMs: number): Report {
    const verdict = verdictOf(this);
    const findings = [...this.findings.values()];
    const kinds = [...this.kinds].sort((a, b) => b[1] - a[1]);
    const total = kinds.reduce((sum, [, count]) => sum + count, 0);
    return structuredClone({
      verdict,
      isFinished: this.isFinished,
      failure: this.failure,
      difference: this.difference,
      notCompared: notComparedIn(this),
      etcdVersion: this.etcdVersion,
      startedAt: formatTime(this.startedAtMs),
      seconds: secondsOf(followedMs),
      snapshots: this.snapshots,
      entries: {
        total,
        byKind: Object.fromEntries(kinds),
        behind: Math.max(0, this.memberIndex - this.index),
      },
      revisionsEqual: this.revisionsEqual,
      comparisons: this.comparisons,
      comparesHashes: this.comparesHashes,
      gaps: this.gaps,
      findings,
      resources: {
        keysMax: this.keysMax,
        memberMemoryBytes: residentMemory(this.indexBytesMax),
        memberMemoryLimitBytesMin: memoryNeeded(this.indexBytesMax),
        // A snapshot from the leader is stored beside the database.
        memberDiskBytes: 2 * this.databaseBytesMax + WAL_SEGMENTS * SEGMENT_BYTES,
        databaseBytesMax: this.databaseBytesMax,
        etcdDatabaseBytesMax: this.etcdDatabaseBytesMax,
        applySeconds: secondsOf(this.applyMs),
        timesRealTime: this.applyMs > 0 ? Math.round((10 * followedMs) / this.applyMs) / 10 : null,
        longestHashSeconds: secondsOf(this.longestHashMs),
      },
      notMeasured: NOT_MEASURED,
      nextStep: nextStepOf(verdict, findings),
    });
  }
}

function secondsOf(ms: number): number {
  return Math.round(ms) / 1000;
}
