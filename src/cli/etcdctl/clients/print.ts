// Formats the members' reports about their clients (reports.ts) as the tables that `etcdctl top --clients`
// and `etcdctl throttle list` print: the load that each client causes, and the rate limits in force.

import { quoteText } from "#base";
import { type ClientLimit, type Rates, targetOf } from "#fairness";
import { size } from "#text";
import { draw } from "../../print/tables.js";
import type { Report, ReportedClient } from "./reports.js";

/** Rows per client below its totals. The JSON output has all of them. */
const ACTIVITIES_SHOWN = 3;

// biome-ignore format: one line
const HEADER = ["member", "user", "address", "conns", "watchers", "leases", "method", "key prefix", "req/s", "in/s", "out/s", "cpu"];

export function clientsText(reports: readonly Report[]): string {
  const rows = reports.flatMap(({ member, clients }) => clients.flatMap((client) => rowsOf(member, client)));
  const hidden = reports
    .filter(({ count, clients }) => count > clients.length)
    .map(
      ({ member, count, clients }) =>
        `${member} has ${count - clients.length} more clients; --limit shows more.\n`,
    );
  const limits = reports.some((report) => report.limits.length > 0) ? limitsTable(reports) : "";
  return draw({ header: HEADER, rows }) + limits + hidden.join("") + failuresText(reports);
}

/** A client with one activity takes one row. Otherwise its totals come first. */
function rowsOf(member: string, client: ReportedClient): string[][] {
  const { user, address, connections, watchers, leases, activities } = client;
  const who = [member, safe(user) || "-", address, ...[connections, watchers, leases].map(String)];
  const what = activities
    .slice(0, ACTIVITIES_SHOWN)
    .map((one) => [one.method, safe(one.keyPrefix), ...cellsOf(one)]);
  if (what.length === 1) return [[...who, ...what[0]]];
  const totals = [...who, what.length === 0 ? "idle" : "all", "", ...cellsOf(client)];
  return [totals, ...what.map((cells) => [...who.map(() => ""), ...cells])];
}

function cellsOf({ requests, receivedBytes, sentBytes, cpuMs }: Rates): string[] {
  return [
    requests.toFixed(requests < 10 ? 1 : 0),
    size(receivedBytes),
    size(sentBytes),
    `${(cpuMs / 10).toFixed(1)} %`,
  ];
}

/** Each limit once, with the members that enforce it. */
export function limitsTable(reports: readonly Report[]): string {
  const rows = new Map<string, string[]>();
  for (const { member, limits } of reports) {
    for (const limit of limits) {
      const cells = [safe(targetOf(limit)), ratesText(limit), limit.until ?? "permanent"];
      const members = rows.get(cells.join("\n"))?.at(-1);
      rows.set(cells.join("\n"), [...cells, members === undefined ? member : `${members}, ${member}`]);
    }
  }
  return draw({ header: ["limited client", "per member", "until", "members"], rows: [...rows.values()] });
}

export function ratesText({ requestsPerSecond, bytesPerSecond }: ClientLimit): string {
  const requests = requestsPerSecond === 0 ? [] : [`${requestsPerSecond} requests/s`];
  return [...requests, ...(bytesPerSecond === 0 ? [] : [`${size(bytesPerSecond)}/s`])].join(" and ");
}

export function failuresText(reports: readonly Report[]): string {
  return reports
    .map(({ member, failure }) => (failure === undefined ? "" : `${member} did not report: ${failure}\n`))
    .join("");
}

/** Clients choose their names, and must not be able to send control sequences to the operator's terminal. */
function safe(text: string): string {
  return /\p{C}/u.test(text) ? quoteText(text) : text;
}
