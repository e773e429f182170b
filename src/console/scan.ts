// Scans any number of keys page by page, for the web console's queries that no index can serve, such as a
// substring search. It shows a progress bar and a Stop button.

import type { KeyValue } from "./api.js";
import type { Range } from "./bytes.js";
import { button, fill, h, messageOf, plural } from "./dom.js";
import { countKeys, range } from "./reads.js";

/** Keys per request. Scans that include values start small, and then adapt the count to PAGE_BYTES. */
const KEYS_MAX = 500;
const KEYS_FIRST = 16;
const PAGE_BYTES = 1_000_000;
/** At most this many ranges are counted in advance, for the progress bar. */
const COUNTED_MAX = 100;

export interface Scan {
  readonly ranges: readonly Range[];
  readonly hasValues: boolean;
  /** Is called with each page. @returns a reason to stop the scan, or undefined to continue */
  readonly onPage: (keys: readonly KeyValue[]) => string | undefined;
}

/** Starts a scan and returns its progress line. Aborting `signal` stops the scan. */
export function scanView({ ranges, hasValues, onPage }: Scan, signal: AbortSignal): HTMLElement {
  const controller = new AbortController();
  signal.addEventListener("abort", () => controller.abort());
  const bar = h("progress", { "aria-label": "Progress", value: 0 });
  const count = h("span", {}, "Counting…");
  const end = h("span", { role: "status" });
  const stop = button("Stop", "", () => controller.abort());
  const run = async (): Promise<string> => {
    const counts = await countKeys(ranges.slice(0, COUNTED_MAX), controller.signal);
    const total = counts.reduce((sum, one) => sum + one, 0);
    let done = 0;
    for (const keys of ranges) {
      for await (const page of pagesOf(keys, hasValues, controller.signal)) {
        done += page.length;
        bar.max = Math.max(total, done, 1);
        bar.value = done;
        fill(count, `${done.toLocaleString("en")} of ${plural(Math.max(total, done), "key")}`);
        const reason = onPage(page);
        if (reason !== undefined) return reason;
      }
    }
    fill(count, plural(done, "key"));
    return "Done.";
  };
  run()
    .catch((error: unknown) => (controller.signal.aborted ? "Stopped." : messageOf(error)))
    .then((text) => {
      end.textContent = text;
      bar.remove();
      stop.remove();
    });
  return h("p", { class: "scan" }, bar, count, stop, end);
}

async function* pagesOf(keys: Range, hasValues: boolean, signal: AbortSignal) {
  let { start } = keys;
  let limit = hasValues ? KEYS_FIRST : KEYS_MAX;
  while (start < keys.end) {
    const request = { limit, keys_only: !hasValues };
    const { kvs = [], more } = await range({ start, end: keys.end }, request, signal);
    yield kvs;
    if (more !== true) return;
    start = `${atob(kvs[kvs.length - 1].key)}\0`;
    if (!hasValues) continue;
    const bytes = kvs.reduce((sum, kv) => sum + sizeOf(kv), 0);
    const fitting = Math.floor((kvs.length * PAGE_BYTES) / Math.max(bytes, 1));
    limit = Math.max(1, Math.min(fitting, 2 * limit, KEYS_MAX));
  }
}

/** The decoded size of a key and its value, computed from their base64 lengths. */
export function sizeOf({ key, value = "" }: KeyValue): number {
  return atob(key).length + atob(value).length;
}
