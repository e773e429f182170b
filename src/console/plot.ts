// Draws the web console's time series plots with uPlot, one line per member. A plot follows the width of its
// container and the browser's light or dark theme.

import uPlot from "uplot";
import type { Sampled } from "#diagnosis";
import { h, zoneText } from "./dom.js";

/** The number of line colours. Further lines reuse them. */
export const COLOURS = 6;
const HEIGHT = 150;
/** With more samples than this, the individual points are not drawn. */
const POINTS_MAX = 4;
const MINUTE_MS = 60_000;

export interface Line {
  readonly name: string;
  /** Index of the colour. */
  readonly colour: number;
  readonly member: Sampled;
}

export class Plot {
  readonly element: HTMLElement;
  private readonly box = h("div", { class: "plot-box" });
  private lines: readonly Line[] = [];
  private plot: uPlot | undefined;

  /** @param valuesOf returns one value for each of a member's samples */
  constructor(
    title: string,
    private readonly print: (value: number) => string,
    private readonly valuesOf: (member: Sampled) => readonly (number | null)[],
    signal: AbortSignal,
  ) {
    this.element = h("figure", { class: "plot" }, h("figcaption", {}, title), this.box);
    const resize = new ResizeObserver(() =>
      this.plot?.setSize({ width: this.box.clientWidth, height: HEIGHT }),
    );
    resize.observe(this.box);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.create(), { signal });
    signal.addEventListener("abort", () => {
      resize.disconnect();
      this.plot?.destroy();
    });
  }

  show(lines: readonly Line[]): void {
    const isSame = lines.map(({ name }) => name).join("\n") === this.lines.map(({ name }) => name).join("\n");
    this.lines = lines;
    if (this.plot === undefined || !isSame) this.create();
    else this.plot.setData(this.data());
  }

  /** All members are sampled at the same times; one that did not respond has a gap. */
  private data(): uPlot.AlignedData {
    const times = [...new Set(this.lines.flatMap(({ member }) => member.samples.map(({ at }) => at)))].sort(
      (a, b) => a - b,
    );
    const series = this.lines.map(({ member }) => {
      const values = this.valuesOf(member);
      const byTime = new Map(member.samples.map(({ at }, i) => [at, values[i]]));
      return times.map((at) => byTime.get(at) ?? null);
    });
    return [times, ...series];
  }

  /**
   * A canvas cannot use CSS variables, so their current value is read from an element.
   * @param name a CSS class
   */
  private colour(name: string): string {
    const probe = this.box.appendChild(h("span", { class: name }));
    const { backgroundColor } = getComputedStyle(probe);
    probe.remove();
    return backgroundColor;
  }

  private create(): void {
    this.plot?.destroy();
    const axis = {
      stroke: this.colour("text"),
      grid: { stroke: this.colour("grid"), width: 1 },
      ticks: { show: false },
      font: "11px system-ui, sans-serif",
    };
    const series = this.lines.map(({ name, colour: n }) => ({
      label: name,
      stroke: this.colour(`line-${n % COLOURS}`),
      width: 1.5,
      points: { size: 4, show: (plot: uPlot) => plot.data[0].length < POINTS_MAX },
      value: (plot: uPlot, value: number | null, of: number, at: number | null) => {
        const shown = at === null ? plot.data[of].at(-1) : value;
        return shown == null ? "–" : this.print(shown);
      },
    }));
    const options: uPlot.Options = {
      width: this.box.clientWidth || 300,
      height: HEIGHT,
      ms: 1,
      cursor: { sync: { key: "members" }, drag: { x: false, y: false }, y: false },
      legend: { show: true },
      scales: { y: { range: (_, _low, high) => [0, high > 0 ? high * 1.1 : 1] } },
      axes: [
        {
          ...axis,
          size: 24,
          space: 70,
          values: (_, times, _axis, _space, step) => times.map((time) => clock(time, step < MINUTE_MS)),
        },
        { ...axis, size: 58, space: 30, values: (_, values) => values.map((value) => this.print(value)) },
      ],
      series: [
        { label: "", value: (_, time) => (time === null ? "now" : `${clock(time, true)} ${zoneText(time)}`) },
        ...series,
      ],
    };
    this.plot = new uPlot(options, this.data(), this.box);
  }
}

function clock(time: number, withSeconds = false): string {
  const second = withSeconds ? ({ second: "2-digit" } as const) : {};
  return new Date(time).toLocaleTimeString("en-GB", { hour: "2-digit", minute: "2-digit", ...second });
}
