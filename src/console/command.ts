// Builds the shell commands that the web console offers for copying into a terminal. They rely on the
// ETCDCTL_ variables of that shell for the endpoints and the user.

import { shellWord } from "#text";
import type { Bytes } from "./bytes.js";
import { button, h } from "./dom.js";
import { areReadsLocal } from "./reads.js";

const COPIED_MS = 2000;

/** A command, with a button that copies it. */
export function commandLine(command: string): HTMLElement {
  const text = h("code", {}, command);
  const copy = button("Copy", "", async () => {
    await copyText(text);
    copy.textContent = "Copied";
    setTimeout(() => {
      copy.textContent = "Copy";
    }, COPIED_MS);
  });
  return h("p", { class: "command" }, text, " ", copy);
}

/** The `etcdctl get` command that reads what the page shows. @param flags additional flags of the command */
export function getCommand(key: Bytes, flags: readonly string[] = []): HTMLElement {
  return keyCommand(["etcdctl get", ...flags, ...(areReadsLocal() ? ["--consistency=s"] : [])], key);
}

/** The `etcdctl undo` command that brings a prefix back to a revision. It shows its plan and asks. */
export function undoCommand(prefix: Bytes, revision: number): HTMLElement {
  return keyCommand([`etcdctl undo --to-revision=${revision}`], prefix);
}

function keyCommand(words: readonly string[], key: Bytes): HTMLElement {
  if (key.includes("\0"))
    return h("p", { class: "quiet" }, "This key contains a zero byte, so it cannot be passed to etcdctl.");
  const argument = shellWord(Uint8Array.from(key, (byte) => byte.charCodeAt(0)));
  // "--" keeps a key that starts with "-" from being parsed as a flag.
  return commandLine([...words, ...(key.startsWith("-") ? ["--"] : []), argument].join(" "));
}

/**
 * The Clipboard API exists only on pages served over HTTPS or from localhost, so other pages need the
 * fallback.
 */
async function copyText(element: HTMLElement): Promise<void> {
  if (navigator.clipboard !== undefined) return navigator.clipboard.writeText(element.textContent ?? "");
  getSelection()?.selectAllChildren(element);
  document.execCommand("copy");
}
