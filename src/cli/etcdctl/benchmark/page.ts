// Renders the report of `etcdctl benchmark --report` as a self-contained HTML page without scripts. The page
// also embeds its figures as JSON, so that a later run can be compared with it by `--compare-with`.

import { type Line, plot } from "./plot.js";
import type { Summary } from "./summary.js";

export interface Run {
  readonly title: string;
  /** When the run started, in ISO 8601 format. */
  readonly at: string;
  readonly summaries: readonly Summary[];
}

const DATA = /<script type="application\/json" id="run">(.*?)<\/script>/s;

const STYLE = `:root{color-scheme:light dark;--text:#1b1f24;--soft:#6a737d;--line:#d0d7de;--now:#0969da;--before:#bc6c00}
@media(prefers-color-scheme:dark){:root{--text:#e6edf3;--soft:#8b949e;--line:#30363d;--now:#58a6ff;--before:#e3a33c}}
body{font:16px/1.5 system-ui,sans-serif;color:var(--text);max-width:72rem;margin:2rem auto;padding:0 1rem}
h1{font-size:1.4rem;overflow-wrap:anywhere}h2{font-size:1.15rem;margin-top:2.5rem}
.plots{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(100%,28rem),1fr));gap:1rem}
figure{margin:0}figcaption,th{color:var(--soft);font-weight:normal}svg{width:100%;height:auto}
svg text{fill:var(--soft);font-size:12px}.grid{stroke:var(--line)}
.now,.before{fill:none;stroke-width:2;stroke:var(--now)}.before{stroke:var(--before);stroke-dasharray:6 4}
table{border-collapse:collapse;font-variant-numeric:tabular-nums}
th,td{padding:.2rem 1rem .2rem 0;text-align:right;border-bottom:1px solid var(--line)}th:first-child{text-align:left}
.key{display:inline-block;width:2rem;border-top:3px solid var(--now);vertical-align:middle}.key.old{border-top:3px dashed var(--before)}`;

/** @param before an earlier run to compare with */
export function pageOf(run: Run, before: Run | undefined): string {
  const legend = [
    `<p><span class="key"></span> ${escaped(run.at)}</p>`,
    before === undefined
      ? ""
      : `<p><span class="key old"></span> ${escaped(before.at)}, ${escaped(before.title)}</p>`,
  ];
  const parts = run.summaries.map((summary) => {
    const earlier = before?.summaries.find(({ name }) => name === summary.name);
    return partOf(summary, earlier);
  });
  const data = JSON.stringify(run).replaceAll("<", "\\u003c");
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>${escaped(run.title)}</title>
<style>${STYLE}</style>
<h1>${escaped(run.title)}</h1>
${legend.join("")}
${parts.join("\n")}
<script type="application/json" id="run">${data}</script>
</html>
`;
}

/** Extracts the run from a page. Returns undefined if the page is not a benchmark report. */
export function runIn(page: string): Run | undefined {
  const data = DATA.exec(page)?.[1];
  return data === undefined ? undefined : (JSON.parse(data) as Run);
}

function partOf(now: Summary, before: Summary | undefined): string {
  const both = before === undefined ? [now] : [before, now];
  const lines = (values: (summary: Summary) => readonly number[]): Line[] =>
    both.map((summary) => ({ style: summary === now ? "now" : "before", values: values(summary) }));
  const rates = plot({
    title: "Throughput per second over the course of the run",
    lines: lines(({ timeline, seconds }) =>
      timeline.map((count) => (count * timeline.length) / Math.max(seconds, 1e-9)),
    ),
    labels: ["0 %", "50 %", "100 %"],
    isLogarithmic: false,
  });
  const latencies = plot({
    title: "Latency in milliseconds, by percentile",
    lines: lines(({ percentiles }) => percentiles.map(([, ms]) => ms)),
    labels: now.percentiles.map(([percent]) => `${percent} %`),
    isLogarithmic: true,
  });
  return `<h2>${escaped(now.name)}</h2><div class="plots">${rates}${latencies}</div>${tableOf(now, before)}`;
}

function tableOf(now: Summary, before: Summary | undefined): string {
  const rows: [string, (summary: Summary) => number][] = [
    ["count", ({ count }) => count],
    ["failed", ({ errors }) => Object.values(errors).reduce((sum, times) => sum + times, 0)],
    ["per second", ({ perSecond }) => perSecond],
    ["average, ms", ({ average }) => average],
    ...now.percentiles.map(([percent], i): [string, (summary: Summary) => number] => [
      `${percent} % within, ms`,
      ({ percentiles }) => percentiles[i][1],
    ]),
  ];
  const cells = rows.map(([name, read]) => {
    const value = read(now);
    const old = before === undefined ? undefined : read(before);
    const columns =
      old === undefined ? [numberText(value)] : [numberText(value), numberText(old), changeText(old, value)];
    return `<tr><th>${name}</th>${columns.map((text) => `<td>${text}</td>`).join("")}</tr>`;
  });
  const header =
    before === undefined ? "" : "<tr><th></th><th>this run</th><th>earlier run</th><th>change</th></tr>";
  return `<table>${header}${cells.join("")}</table>`;
}

function numberText(value: number): string {
  return value >= 1000 ? String(Math.round(value)) : String(Number(value.toPrecision(4)));
}

function changeText(before: number, now: number): string {
  if (before === 0) return "";
  const percent = Math.round((now / before - 1) * 100);
  return `${percent > 0 ? "+" : ""}${percent} %`;
}

function escaped(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll('"', "&quot;");
}
