// The output format `--write-out=table`, which draws a box around each cell in the style of etcd's tools.
// `top` and `throttle list` draw their tables with it too.

import Table from "cli-table3";
import { type Cells, type Output, type Streams, unsupported } from "./output.js";

export async function printTable(output: Output, streams: Streams): Promise<void> {
  if (output.kind !== "custom" || output.table === undefined) throw unsupported("table");
  streams.out(draw(output.table));
}

/** Draws a table with centered, uppercase headers and right-aligned cells. */
export function draw(cells: Cells): string {
  const table = new Table({
    head: [],
    style: { head: [], border: [], compact: true },
    colAligns: cells.header.map(() => "right"),
  });
  const title = (text: string): string => text.toUpperCase().replaceAll("_", " ");
  const header = cells.header.map((text) => ({ content: title(text), hAlign: "center" as const }));
  // The width of a tab depends on its position, so etcd prints four spaces instead.
  table.push(header, ...cells.rows.map((row) => row.map((cell) => cell.replaceAll("\t", "    "))));
  const lines = table.toString().split("\n");
  // cli-table3 draws a rule only below its own headers, which cannot be centered, so the rule is inserted
  // here.
  const rule = lines[0].replaceAll("┬", "┼").replace("┌", "├").replace("┐", "┤");
  lines.splice(2, 0, rule);
  return `${lines.join("\n")}\n`;
}
