// Renders a report for the terminal. This file is pure.

import { formatDuration } from "#base";
import { type Difference, type Finding, type Report, SUBJECTS } from "./report.js";

const HEADLINES = {
  identical: "The data was identical.",
  incomplete: "No difference was found, but not everything was compared.",
  different: "The data was DIFFERENT.",
} as const;

export function reportText(report: Report): string {
  const { verdict, difference, entries, findings, comparisons } = report;
  const kinds = Object.entries(entries.byKind).map(([kind, count]) => `${count} ${kind}`);
  const rounds = SUBJECTS.map((subject) => {
    const { equal, failed } = comparisons[subject];
    const result = equal === 0 ? "not compared" : `equal in ${equal} ${equal === 1 ? "round" : "rounds"}`;
    if (subject === difference?.subject) return `${subject}: different`;
    return `${subject}: ${result}${failed > 0 ? `, skipped in ${failed}` : ""}`;
  });
  const sections: [string, readonly string[]][] = [
    [HEADLINES[verdict], difference === null ? [] : differenceLines(difference)],
    [
      `Applied ${entries.total} entries of etcd ${report.etcdVersion} in ${durationText(report.seconds)}:`,
      [
        ...(kinds.length > 0 ? [kinds.join(", ")] : []),
        `writes: ${report.revisionsEqual} revisions equal`,
        ...rounds,
      ],
    ],
    ["Not compared:", report.notCompared],
    [
      "What behaves differently in etcd-ts:",
      findings.length > 0 ? findings.map(findingLine) : ["nothing was found"],
    ],
    ["Resources:", resourceLines(report)],
    ["Not measured:", report.notMeasured],
    ["Next step:", [report.nextStep]],
  ];
  return sections
    .filter(([, lines], i) => i === 0 || lines.length > 0)
    .map(([heading, lines]) => `${[heading, ...lines.map(printable)].join("\n  ")}\n`)
    .join("\n");
}

export function progressText({ seconds, entries, revisionsEqual, gaps }: Report): string {
  const missed = gaps.length > 0 ? `, gaps: ${gaps.length}` : "";
  return `${durationText(seconds)}: ${entries.total} entries applied, ${entries.behind} behind, ${revisionsEqual} revisions equal${missed}`;
}

function differenceLines(difference: Difference): string[] {
  const { subject, description, entry, key, revision, afterIndex, foundAtIndex } = difference;
  const period = `between entries ${afterIndex} and ${foundAtIndex}`;
  const isExact = subject === "writes" || subject === "applying";
  const cause =
    entry && `${entry.index} (${entry.kind})${isExact ? "" : `, the last that concerns it ${period}`}`;
  return [
    description,
    `entry:    ${cause ?? `unknown. The difference was found ${period}`}`,
    ...(key === undefined ? [] : [`key:      ${key}`]),
    ...(revision === undefined ? [] : [`revision: ${revision}`]),
  ];
}

function findingLine({ isObstacle, description, entries }: Finding): string {
  const seen =
    entries === undefined ? "" : ` [entries: ${entries.count}, the first is ${entries.firstIndex}]`;
  return `${isObstacle ? "obstacle" : "note"}: ${description}${seen}`;
}

function resourceLines({ resources: r, comparisons }: Report): string[] {
  const speed = `${r.timesRealTime} times faster than real time (${r.applySeconds} s of work)`;
  return [
    `memory: about ${bytesText(r.memberMemoryBytes)}, estimated for ${r.keysMax} keys and their history, without leases and clients. A limit must be at least ${bytesText(r.memberMemoryLimitBytesMin)}`,
    `disk:   about ${bytesText(r.memberDiskBytes)}. The database reached ${bytesText(r.databaseBytesMax)} here, and ${bytesText(r.etcdDatabaseBytesMax)} in etcd`,
    `speed:  ${r.timesRealTime === null ? "not measured" : speed}`,
    ...(comparisons.hash.equal > 0 ? [`hashes: the longest took the member ${r.longestHashSeconds} s`] : []),
  ];
}

export function bytesText(bytes: number): string {
  const mib = bytes / (1 << 20);
  return mib < 1024 ? `${Math.ceil(mib)} MiB` : `${(mib / 1024).toFixed(1)} GiB`;
}

function durationText(seconds: number): string {
  return formatDuration(Math.round(seconds) * 1e9);
}

/** Findings quote the member's flags, which must not send escape sequences to the terminal. */
function printable(line: string): string {
  return line.replace(/\p{Cc}/gu, "?");
}
