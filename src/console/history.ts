// The history of a key in the web console: its versions, each with a diff against the previous one, and a
// form for viewing it at any revision that has not been compacted. This works for deleted keys too.

import type { KeyValue, RangeResponse } from "./api.js";
import type { Bytes } from "./bytes.js";
import { diffLines } from "./diff.js";
import { button, fill, form, h } from "./dom.js";
import { addressOf, shownText } from "./names.js";
import { getKey } from "./reads.js";
import { readable } from "./value.js";

/** The number of versions loaded at a time. */
const VERSIONS = 10;

/** A form that opens the key at a past revision. */
export function revisionForm(key: Bytes): HTMLElement {
  const input = h("input", { name: "revision", type: "number", min: 1, required: true });
  const show = ({ revision }: Readonly<Record<string, string>>): void => {
    location.hash = addressOf(key, Number(revision));
  };
  return form({ class: "past" }, show, h("label", {}, "View at revision", input), h("button", {}, "Show"));
}

/** @param kv the newest version of the history */
export function historyView(key: Bytes, kv: KeyValue, signal: AbortSignal): HTMLElement {
  const history = h("section", { class: "history", "aria-label": "History" });
  const open = button("Show history", "plain", () => {
    fill(history, h("h2", {}, "History"));
    void addVersions(history, key, kv, signal);
  });
  fill(history, open);
  return history;
}

/** Appends versions, going back from `kv`. Each is read at the revision just before its successor's. */
async function addVersions(list: HTMLElement, key: Bytes, kv: KeyValue, signal: AbortSignal): Promise<void> {
  let newer = kv;
  for (let i = 0; i < VERSIONS; i++) {
    if (newer.version === "1") return list.append(versionView(key, newer, undefined));
    let found: RangeResponse;
    try {
      found = await getKey(key, Number(newer.mod_revision) - 1, signal);
    } catch (error) {
      const isCompacted = /compacted/.test(String(error));
      const text = isCompacted ? "Older versions have been compacted." : String(error);
      return list.append(versionView(key, newer, undefined), h("p", { class: "quiet" }, text));
    }
    const older = found.kvs?.[0];
    list.append(versionView(key, newer, older));
    if (older === undefined) return;
    newer = older;
  }
  const more = button("Older versions", "plain", () => {
    more.remove();
    void addVersions(list, key, newer, signal);
  });
  list.append(more);
}

/** Shows a version as a diff against the previous one, or in full if there is none. */
function versionView(key: Bytes, kv: KeyValue, before: KeyValue | undefined): HTMLElement {
  const now = readable(atob(kv.value ?? ""));
  const lines =
    before === undefined
      ? now.split("\n").map((text) => ({ sign: "+" as const, text }))
      : diffLines(readable(atob(before.value ?? "")), now);
  const name = kv.version === "1" ? "created" : `version ${kv.version}`;
  const classes = { "+": "came", "-": "went", " ": "same" };
  const shown = lines.map(({ sign, text }) =>
    h("span", { class: classes[sign] }, `${sign} `, ...shownText(`${text}\n`)),
  );
  const address = addressOf(key, Number(kv.mod_revision));
  const link = h("a", { href: address }, `Revision ${kv.mod_revision}`);
  const title = h("h3", {}, link, h("span", { class: "quiet" }, ` ${name}`));
  const isSame = before !== undefined && !lines.some(({ sign }) => sign !== " ");
  const content = isSame
    ? h("p", { class: "quiet" }, "The same value was written again.")
    : h("pre", { class: "diff" }, ...shown.slice(0, 500));
  return h("article", { class: "version" }, title, content);
}
