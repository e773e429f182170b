// Displays the value of a key in the web console: JSON is pretty-printed, text is shown as it is, and
// anything else as a hex dump.

import { size } from "#text";
import { type Bytes, hexDump, indentedJson, textOf } from "./bytes.js";
import { button, fill, h } from "./dom.js";
import { shownText } from "./names.js";

/** How many characters, or bytes of a hex dump, are shown before the user asks for all. */
const SHOWN_MAX = 64 * 1024;
const DUMPED_MAX = 4096;

/** The text of a value that a diff compares. */
export function readable(value: Bytes): string {
  const text = textOf(value);
  return text === undefined ? hexDump(value) : (indentedJson(text) ?? text);
}

export function valueView(value: Bytes): HTMLElement {
  if (value === "") return h("p", { class: "quiet" }, "The value is empty.");
  const text = textOf(value);
  const json = text === undefined ? undefined : indentedJson(text);
  const max = text === undefined ? DUMPED_MAX : SHOWN_MAX;
  const pre = h("pre", { class: "value", tabindex: 0 });
  const bar = h("p", { class: "value-bar" });
  let [isWhole, isIndented] = [value.length <= max, json !== undefined];
  const draw = (): void => {
    const kind = text === undefined ? "Binary" : json === undefined ? "Text" : "JSON";
    const rest = !isWhole && choice(`Show all ${size(value.length)}`, () => (isWhole = true));
    const form =
      json !== undefined && choice(isIndented ? "As stored" : "Indented", () => (isIndented = !isIndented));
    fill(bar, h("span", {}, `${kind}, ${size(value.length)}`), form, rest);
    if (text === undefined) pre.textContent = hexDump(isWhole ? value : value.slice(0, max));
    else {
      const chosen = isIndented ? json! : text;
      fill(pre, ...shownText(isWhole ? chosen : chosen.slice(0, max)));
    }
  };
  const choice = (name: string, work: () => unknown) =>
    button(name, "plain", () => {
      work();
      draw();
    });
  draw();
  return h("div", {}, bar, pre);
}
