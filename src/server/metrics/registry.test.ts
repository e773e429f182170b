import { expect, test, vi } from "vitest";
import { exponentialBounds, Histogram } from "#base";
import { Metrics } from "./registry.js";

test("prints counters, gauges and histograms in the exposition format, as they are at scrape time", () => {
  const metrics = new Metrics();
  let total = 1;
  metrics.add({ counters: [["a_total", "counted", () => total]] });
  metrics.add({ gauges: [["b", "labelled", () => [{ labels: { kind: "x", a: '"' }, value: 2e6 }]]] });
  const histogram = new Histogram(exponentialBounds(0.001, 2, 3));
  metrics.add({ histograms: [["c_seconds", "timed", histogram]] });
  total = 5;
  histogram.observe(0.0015);
  histogram.observe(9);
  const lines = metrics.text().split("\n");
  for (const line of [
    "# TYPE a_total counter",
    "a_total 5",
    'b{a="\\"",kind="x"} 2e+06',
    "# TYPE c_seconds histogram",
    'c_seconds_bucket{le="0.001"} 0',
    'c_seconds_bucket{le="0.002"} 1',
    'c_seconds_bucket{le="0.004"} 1',
    'c_seconds_bucket{le="+Inf"} 2',
    "c_seconds_sum 9.0015",
    "c_seconds_count 2",
  ])
    expect(lines).toContain(line);
});

test("escapes in a label only what the format has escapes for", () => {
  const metrics = new Metrics();
  const labels = { version: 'a\tb\u0001"\\\n\u007f' };
  metrics.add({ gauges: [["a", "labelled", () => [{ labels, value: 1 }]]] });
  expect(metrics.text()).toContain('a{version="a\tb\u0001\\"\\\\\\n\u007f"} 1\n');
});

test("renders once for all scrapes in one turn of the event loop", async () => {
  const metrics = new Metrics();
  let reads = 0;
  metrics.add({ counters: [["a_total", "counted", () => ++reads]] });
  for (let i = 0; i < 50; i++) expect(metrics.scrape().toString()).toContain("\na_total 1\n");
  await new Promise((resolve) => setImmediate(resolve));
  expect(metrics.scrape().toString()).toContain("\na_total 2\n");
});

test("renders again for a later scrape, during and after fake timers", async () => {
  const metrics = new Metrics();
  let reads = 0;
  metrics.add({ counters: [["a_total", "counted", () => ++reads]] });
  const nextTurn = setImmediate;
  vi.useFakeTimers();
  metrics.scrape();
  vi.useRealTimers();
  await new Promise((resolve) => nextTurn(resolve));
  expect(metrics.scrape().toString()).toContain("\na_total 2\n");
});
