// The shell commands that the web console offers for copying into a terminal. They rely on the ETCDCTL_ variables
// of that shell for the endpoints and the user.

import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { shellWord } from "#text";
import { arrayOf, type Bytes } from "../data/bytes.js";
import { areReadsLocal } from "../state/cluster.js";

const COPIED_MS = 2000;

/** A command, with a button that copies it. */
export function Command({ text }: { text: string }): JSX.Element {
  const code = useRef<HTMLElement>(null);
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await copyText(code.current!);
    setCopied(true);
    setTimeout(() => setCopied(false), COPIED_MS);
  };
  return (
    <p class="command">
      <code ref={code}>{text}</code>{" "}
      <button type="button" onClick={copy}>
        {isCopied ? "Copied" : "Copy"}
      </button>
    </p>
  );
}

/** A command whose last argument is any bytes, such as a key. @param words the command and its flags */
export function CommandFor({ words, argument }: { words: readonly string[]; argument: Bytes }): JSX.Element {
  if (argument.includes("\0"))
    return <p class="quiet">This key contains a zero byte, so it cannot be passed to etcdctl.</p>;
  // "--" keeps an argument that starts with "-" from being parsed as a flag.
  return (
    <Command
      text={[...words, ...(argument.startsWith("-") ? ["--"] : []), shellWord(arrayOf(argument))].join(" ")}
    />
  );
}

/** The `etcdctl get` command that reads what the page shows. */
export function GetCommand({ of, flags = [] }: { of: Bytes; flags?: readonly string[] }): JSX.Element {
  return (
    <CommandFor
      words={["etcdctl get", ...flags, ...(areReadsLocal.value ? ["--consistency=s"] : [])]}
      argument={of}
    />
  );
}

/** The Clipboard API exists only on pages that are served over HTTPS or from localhost. */
async function copyText(element: HTMLElement): Promise<void> {
  if (navigator.clipboard !== undefined) return navigator.clipboard.writeText(element.textContent ?? "");
  getSelection()?.selectAllChildren(element);
  document.execCommand("copy");
}
