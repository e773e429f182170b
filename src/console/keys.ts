// The Keys view of the web console: the tree of keys, next to a pane that shows whatever the URL fragment
// selects. That is one key, the keys with a prefix or their history, search results, or the space that each
// directory uses.

import { readableRanges, rightsText } from "./access.js";
import { type Bytes, bytesOf, prefixed, type Range, within } from "./bytes.js";
import { getCommand } from "./command.js";
import { fill, h, keyForm } from "./dom.js";
import { showKey } from "./key.js";
import { addressOf, addressOfPrefix, addressOfSizes, historyLink, printableKey, shownName } from "./names.js";
import { showHistory } from "./prefix-history.js";
import { showSearch } from "./search.js";
import { showSizes } from "./sizes.js";
import { addPage, addRanges, newTree } from "./tree.js";

export async function keysView(root: HTMLElement, signal: AbortSignal): Promise<(rest: string) => void> {
  const known = await readableRanges(signal);
  const ranges = known ?? [];
  const tree = newTree();
  const open = keyForm("Open", "/a/key or a prefix/", "Open", (key) => {
    if (key === "") return;
    location.hash = key.endsWith("/") ? addressOfPrefix(bytesOf(key)) : addressOf(bytesOf(key));
  });
  const find = keyForm("Search in key names", "text", "Find", (text) => {
    if (text !== "") location.hash = `#/keys/?find=${encodeURIComponent(text)}`;
  });
  const sizes = h(
    "p",
    { class: "sizes" },
    h("a", { href: addressOfSizes("") }, "Sizes by prefix"),
    historyLink(""),
  );
  const detail = h("section", { class: "detail", "aria-live": "off" });
  const rights = ranges.length === 0 && rightsText(known);
  fill(root, h("div", { class: "side" }, open, find, rights || sizes, tree), detail);
  void addRanges(tree, ranges, signal);

  let controller = new AbortController();
  signal.addEventListener("abort", () => controller.abort());
  return (rest) => {
    controller.abort();
    controller = new AbortController();
    const [path, query] = rest.split("?");
    const isPrefix = path.endsWith("/");
    const key = decodeURIComponent(isPrefix ? path.slice(0, -1) : path);
    root.classList.toggle("has-key", rest !== "");
    for (const row of tree.querySelectorAll(".row")) {
      if (row.getAttribute("href") === addressOf(key) && !isPrefix) row.setAttribute("aria-current", "true");
      else row.removeAttribute("aria-current");
    }
    if (rest === "") return fill(detail, h("p", { class: "empty quiet" }, "Choose a key."));
    // If the user's permissions are unknown, send the request anyway and let the cluster decide.
    if (isPrefix) return void showFolder(detail, key, known ?? [prefixed(key)], controller.signal);
    const options = new URLSearchParams(query);
    const [text, prefix] = [options.get("find"), options.get("sizes")];
    if (text !== null) return showSearch(detail, text, ranges, controller.signal);
    if (prefix !== null) return showSizes(detail, prefix, ranges, controller.signal);
    const [changed, revision] = [options.get("history"), Number(options.get("revision") ?? 0)];
    if (changed === null) void showKey(detail, key, revision, controller.signal);
    else void showHistory(detail, changed, revision, known ?? [prefixed(changed)], controller.signal);
  };
}

/** A separate tree of the keys with a prefix that the user typed or clicked. */
async function showFolder(root: HTMLElement, prefix: Bytes, ranges: readonly Range[], signal: AbortSignal) {
  const tree = newTree();
  const back = h("a", { class: "back", href: "#/keys/" }, "‹ All keys");
  const sizes = h("a", { href: addressOfSizes(prefix) }, "Sizes by prefix");
  const links = h("p", { class: "links" }, sizes, " ", historyLink(prefix));
  const command = getCommand(prefix, ["--prefix", "--keys-only"]);
  fill(root, back, h("h1", { class: "name" }, shownName(printableKey(prefix))), links, tree, command);
  for (const keys of within(prefix, ranges)) await addPage(tree, keys, prefix, signal);
  if (!signal.aborted && tree.childElementCount === 0)
    fill(tree, h("li", { class: "quiet" }, "There are no keys with this prefix that you may read."));
}
