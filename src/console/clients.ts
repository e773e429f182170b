// The Clients view of the web console, which shows the clients that cause the most load on the member that
// serves the page. When `etcdctl console` serves the page, any member may respond, so the view keeps the
// latest report of each.

import { size } from "#text";
import { call, repeat, session } from "./api.js";
import { cluster } from "./cluster.js";
import { type Child, fill, h, plural, table, timeText } from "./dom.js";
import { listMembers } from "./members.js";
import { addressOfSizes, historyLink, printableKey, shownName } from "./names.js";

const CLIENTS_SHOWN = 50;
const QUOTAS_SHOWN = 50;
const ACTIVITIES_SHOWN = 5;
const REFRESH_MS = 2000;
/** The report of a member is dropped when it is this old. */
const STALE_MS = 15_000;

/** Per second. The JSON API leaves out fields that are zero or empty. */
interface Rates {
  readonly requests?: number;
  readonly received_bytes?: number;
  readonly sent_bytes?: number;
  readonly cpu_ms?: number;
}

interface Named {
  readonly user?: string;
  readonly address?: string;
}

interface Client extends Named {
  readonly connections?: number;
  readonly watchers?: number;
  readonly leases?: number;
  readonly rates?: Rates;
  readonly activities?: readonly {
    readonly method: string;
    readonly key_prefix?: string;
    readonly rates?: Rates;
  }[];
}

interface Limit extends Named {
  readonly requests_per_second?: number;
  readonly bytes_per_second?: number;
  readonly expires_ms?: string;
}

interface Quota {
  readonly prefix: string;
  readonly used_bytes: number;
  readonly limit_bytes: number;
  readonly rejected?: number;
}

interface Report {
  readonly header: { readonly member_id: string };
  readonly clients?: readonly Client[];
  readonly count?: number;
  readonly limits?: readonly Limit[];
  readonly quotas?: readonly Quota[];
}

// biome-ignore format: one line
const HEAD = ["User", "Address", "Connections", "Watchers", "Leases", "Method", "Key prefix", "Requests/s", "Received/s", "Sent/s", "CPU"];
const QUOTA_HEAD = ["Prefix", "Used, with history", "Limit", "Share", "Rejected writes"];

export async function clientsView(root: HTMLElement, signal: AbortSignal): Promise<undefined> {
  const reports = new Map<string, { readonly report: Report; readonly atMs: number }>();
  const members = await listMembers(signal);
  const draw = async (): Promise<void> => {
    const report = await call<Report>(
      "clients/top",
      { limit: CLIENTS_SHOWN, quota_limit: QUOTAS_SHOWN },
      signal,
    );
    const id = BigInt(report.header.member_id).toString(16);
    reports.set(members.find((one) => one.id === id)?.name || id, { report, atMs: Date.now() });
    const fresh = [...reports].filter(([, { atMs }]) => Date.now() - atMs < STALE_MS);
    fresh.sort(([a], [b]) => a.localeCompare(b));
    fill(root, ...fresh.flatMap(([name, one]) => sectionOf(name, one.report)), footnote(fresh.length));
  };
  await draw();
  // Text that the user has selected, in order to copy an address, stays.
  repeat(REFRESH_MS, signal, async () => {
    if (getSelection()?.isCollapsed !== false) await draw();
  });
}

function sectionOf(member: string, { clients = [], count = 0, limits = [], quotas = [] }: Report): Child[] {
  const shown = count > clients.length ? `, of which these are the ${clients.length} heaviest` : "";
  return [
    h("h2", {}, `Member ${member}`),
    h("p", { class: "quiet" }, plural(count, "client") + shown),
    h("div", { class: "scroll" }, table("", HEAD, h("tbody", {}, ...clients.flatMap(rowsOf)))),
    ...limits.map((limit) => h("p", {}, limitText(limit))),
    quotas.length > 0 && h("h3", {}, "The fullest prefix quotas"),
    quotas.length > 0 &&
      h("div", { class: "scroll" }, table("", QUOTA_HEAD, h("tbody", {}, ...quotas.map(quotaRow)))),
  ];
}

function quotaRow({ prefix, used_bytes, limit_bytes, rejected = 0 }: Quota): HTMLElement {
  const link = h("a", { href: addressOfSizes(atob(prefix)) }, shownName(printableKey(atob(prefix))));
  const share = `${Math.floor((100 * used_bytes) / limit_bytes)} %`;
  const figures = [size(used_bytes), size(limit_bytes), share, rejected.toLocaleString("en")];
  return h("tr", {}, h("td", { class: "key" }, link), ...figures.map(numberCell));
}

/** The client's totals, then a row for each of its heaviest activities. */
function rowsOf(client: Client): HTMLElement[] {
  const { user = "–", address, connections = 0, watchers = 0, leases = 0, activities = [] } = client;
  const totals = h(
    "tr",
    {},
    h("th", { scope: "row" }, user),
    h("td", { class: "number" }, address),
    ...[connections, watchers, leases].map((count) => numberCell(count.toLocaleString("en"))),
    h("td", { colspan: 2 }, activities.length === 0 ? "idle" : "all"),
    ...rateCells(client.rates),
  );
  const details = activities.slice(0, ACTIVITIES_SHOWN).map(({ method, key_prefix = "", rates }) => {
    const prefix = atob(key_prefix);
    const what = [
      h("td", {}, method),
      h("td", { class: "key" }, prefix, " ", prefix !== "" && historyLink(prefix)),
    ];
    return h("tr", { class: "quiet" }, h("td", { colspan: 5 }), ...what, ...rateCells(rates));
  });
  return [totals, ...details];
}

function rateCells({
  requests = 0,
  received_bytes = 0,
  sent_bytes = 0,
  cpu_ms = 0,
}: Rates = {}): HTMLElement[] {
  const count = requests.toLocaleString("en", { maximumFractionDigits: requests < 10 ? 1 : 0 });
  return [count, size(received_bytes), size(sent_bytes), `${(cpu_ms / 10).toFixed(1)} %`].map(numberCell);
}

function numberCell(text: string): HTMLElement {
  return h("td", { class: "number" }, text);
}

function limitText({ user, address, requests_per_second, bytes_per_second, expires_ms }: Limit): string {
  const rates = [
    ...(requests_per_second === undefined ? [] : [plural(requests_per_second, "request")]),
    ...(bytes_per_second === undefined ? [] : [size(bytes_per_second)]),
  ];
  const until = expires_ms === undefined ? "by --client-limits" : `until ${timeText(Number(expires_ms))}`;
  const client = user === undefined ? `Address ${address}` : `User ${user}`;
  return `${client} is limited to ${rates.join(" and ")} per second ${until}.`;
}

function footnote(membersShown: number): HTMLElement {
  const texts = [
    "Rates are averages over the last few seconds. To slow a client down, run etcdctl throttle.",
    membersShown < cluster.members.length &&
      "The other members have their own clients: etcdctl top --clients shows all.",
    session !== undefined && "Only root sees the clients of other users.",
  ];
  return h("p", { class: "quiet" }, texts.filter((text) => text !== false).join(" "));
}
