// The Changes view of the web console, which watches keys and lists their changes as they happen, newest
// first.

import { readableRanges } from "./access.js";
import { follow, type WatchEvent } from "./api.js";
import { bytesOf, EVERYTHING, type Range, rangeFields, textOf, within } from "./bytes.js";
import { fill, h, keyForm, messageOf, table } from "./dom.js";
import { historyLink, keyLink, shownText } from "./names.js";
import { range } from "./reads.js";

/** The number of changes shown. Older ones are dropped. */
const ROWS_MAX = 300;
const PREVIEW_CHARS = 200;

export async function watchView(root: HTMLElement, signal: AbortSignal): Promise<(rest: string) => void> {
  // Without a quorum the user's permissions may be unknown. The cluster then rejects what they do not allow.
  const known = await readableRanges(signal);
  const search = keyForm("Key prefix", "all keys", "Watch", (prefix) => {
    location.hash = `#/watch/${encodeURIComponent(prefix)}`;
  });
  const state = h("p", { class: "quiet", role: "status" });
  const links = h("p", { class: "links" });
  const body = h("tbody");
  const changes = table("events", ["Revision", "", "Key", "Value"], body);
  fill(root, search, links, state, h("div", { class: "scroll" }, changes));

  let controller = new AbortController();
  signal.addEventListener("abort", () => controller.abort());
  return (rest) => {
    controller.abort();
    controller = new AbortController();
    const { signal: replaced } = controller;
    const prefix = decodeURIComponent(rest);
    search.querySelector("input")!.value = prefix;
    fill(body);
    fill(links, historyLink(bytesOf(prefix)));
    const wanted = within(bytesOf(prefix), known ?? [EVERYTHING]);
    state.textContent =
      wanted.length === 0 ? "You are not allowed to read any keys with this prefix." : "Connecting…";
    if (wanted.length === 0) return;
    watchRanges(wanted, body, state, replaced).catch((error: unknown) => {
      if (!replaced.aborted) state.textContent = messageOf(error);
    });
  };
}

async function watchRanges(
  ranges: readonly Range[],
  body: HTMLElement,
  state: HTMLElement,
  signal: AbortSignal,
): Promise<void> {
  const { header } = await range(ranges[0], { limit: 1, keys_only: true }, signal);
  state.textContent = "Waiting for changes…";
  const add = (rows: readonly HTMLElement[]): void => {
    state.textContent = "";
    body.prepend(...rows);
    while (body.childElementCount > ROWS_MAX) body.lastElementChild!.remove();
  };
  const onEvents = (events: readonly WatchEvent[]): void => add(events.slice(-ROWS_MAX).reverse().map(rowOf));
  const onGap = (revision: number): void => {
    const text = `Changes before revision ${revision} have been compacted.`;
    add([h("tr", {}, h("td", { colspan: 4, class: "quiet" }, text))]);
  };
  await follow(ranges.map(rangeFields), Number(header.revision) + 1, signal, onEvents, onGap);
}

function rowOf({ type, kv }: WatchEvent): HTMLElement {
  const key = atob(kv.key);
  const value = atob(kv.value ?? "");
  const kind = type === "DELETE" ? "deleted" : kv.version === "1" ? "created" : "changed";
  const text = textOf(value) ?? `binary, ${value.length} bytes`;
  const revision = type === "DELETE" ? Number(kv.mod_revision) - 1 : undefined;
  return h(
    "tr",
    {},
    h("td", { class: "number" }, kv.mod_revision),
    h("td", {}, h("span", { class: `badge ${kind}` }, kind)),
    h("td", { class: "key" }, keyLink(key, revision)),
    h("td", { class: "preview" }, ...(type === "DELETE" ? [] : shownText(text.slice(0, PREVIEW_CHARS)))),
  );
}
