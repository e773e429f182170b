// The pane of the web console that shows what takes up space: the bytes of keys and values in each directory
// below a prefix, largest first.

import { size } from "#text";
import type { KeyValue } from "./api.js";
import { type Bytes, folderOf, type Range, within } from "./bytes.js";
import { type Child, fill, h, table } from "./dom.js";
import { addressOfSizes, historyLink, printableKey, shownName } from "./names.js";
import { scanView, sizeOf } from "./scan.js";

const ROWS_MAX = 50;
/** At most this many directories are totalled separately. Any further ones are combined. */
const FOLDERS_MAX = 10_000;
const REST = "";

interface Sum {
  keys: number;
  bytes: number;
}

export function showSizes(
  root: HTMLElement,
  prefix: Bytes,
  ranges: readonly Range[],
  signal: AbortSignal,
): void {
  const sums = new Map<Bytes, Sum>();
  const result = h("div", { class: "scroll" });
  const onPage = (keys: readonly KeyValue[]): undefined => {
    for (const kv of keys) {
      const folder = folderOf(atob(kv.key), prefix) ?? REST;
      const name = sums.has(folder) || sums.size < FOLDERS_MAX ? folder : REST;
      const sum = sums.get(name) ?? { keys: 0, bytes: 0 };
      sum.keys++;
      sum.bytes += sizeOf(kv);
      sums.set(name, sum);
    }
    fill(result, tableOf(sums, prefix));
  };
  const name = prefix === "" ? "all keys" : printableKey(prefix);
  fill(
    root,
    h("a", { class: "back", href: "#/keys/" }, "‹ All keys"),
    h("h1", { class: "name" }, "Sizes: ", shownName(name)),
    h("p", { class: "links" }, historyLink(prefix)),
    scanView({ ranges: within(prefix, ranges), hasValues: true, onPage }, signal),
    result,
    h(
      "p",
      { class: "quiet" },
      "These are the current keys and values. The database also stores their history.",
    ),
  );
}

function tableOf(sums: ReadonlyMap<Bytes, Sum>, prefix: Bytes): HTMLElement {
  const all = [...sums].sort(([, a], [, b]) => b.bytes - a.bytes);
  const total = all.reduce((sum, [, { bytes }]) => sum + bytes, 0);
  const rows = all.slice(0, ROWS_MAX).map(([folder, { keys, bytes }]) => {
    const name: Child =
      folder === REST
        ? "other keys"
        : h("a", { href: addressOfSizes(folder) }, shownName(printableKey(folder.slice(prefix.length))));
    return h(
      "tr",
      {},
      h("th", { scope: "row", class: "key" }, name),
      h("td", { class: "number" }, keys.toLocaleString("en")),
      h("td", { class: "number" }, size(bytes)),
      h("td", { class: "number" }, `${Math.round((bytes * 100) / Math.max(total, 1))} %`),
      h("td", {}, folder !== REST && historyLink(folder)),
    );
  });
  return table("", ["Folder", "Keys", "Size", "Share", ""], h("tbody", {}, ...rows));
}
