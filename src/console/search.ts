// The search pane of the web console's Keys view. It lists the keys that contain a substring, ignoring case.
// etcd has no index for that, so the keys are scanned page by page (scan.ts).

import type { KeyValue } from "./api.js";
import { type Bytes, bytesOf, type Range } from "./bytes.js";
import { fill, h } from "./dom.js";
import { keyLink } from "./names.js";
import { scanView } from "./scan.js";

const FOUND_MAX = 500;

export function showSearch(
  root: HTMLElement,
  text: string,
  ranges: readonly Range[],
  signal: AbortSignal,
): void {
  const wanted = lowerCase(bytesOf(text));
  const list = h("ul", { class: "found" });
  const onPage = (keys: readonly KeyValue[]): string | undefined => {
    const found = keys.map(({ key }) => atob(key)).filter((key) => lowerCase(key).includes(wanted));
    list.append(...found.map((key) => h("li", {}, keyLink(key))));
    return list.childElementCount < FOUND_MAX ? undefined : "Stopped: too many keys have this text.";
  };
  const back = h("a", { class: "back", href: "#/keys/" }, "‹ All keys");
  const title = h("h1", { class: "name" }, `Keys containing “${text}”`);
  fill(root, back, title, scanView({ ranges, hasValues: false, onPage }, signal), list);
}

/** Only ASCII letters are folded, because other letters span several bytes. */
function lowerCase(key: Bytes): Bytes {
  return key.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
