// Shows keys, and links to them, in the web console.

import type { JSX } from "preact";
import { addressOfKey, addressOfPane } from "../data/address.js";
import type { Bytes } from "../data/bytes.js";
import { spell } from "../data/names.js";

const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefe\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
/** Characters in values that are invisible, or that change the text direction. */
const UNSEEN = /([\u061c\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff])/;

/** Isolates each segment of a spelled key, so that right-to-left scripts do not reorder the segments. */
export function Segments({ text }: { text: string }): JSX.Element {
  if (!RIGHT_TO_LEFT.test(text)) return <>{text}</>;
  return <>{text.split(/(\/)/).map((part, i) => (part === "/" ? part : <bdi key={i}>{part}</bdi>))}</>;
}

/** A key or a prefix. The empty prefix stands for all keys. */
export function Name({ of }: { of: Bytes }): JSX.Element {
  return <Segments text={spell(of) || "all keys"} />;
}

/** A piece of a value. Invisible characters get a label, and cannot affect the text after them. */
export function Preview({ text }: { text: string }): JSX.Element {
  const label = (part: string): string =>
    `U+${part.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}`;
  return (
    <>
      {text.split(UNSEEN).map((part, i) =>
        i % 2 === 0 ? (
          part
        ) : (
          <span key={i} class="unseen">
            {label(part)}
          </span>
        ),
      )}
    </>
  );
}

/** @param revision undefined means the current one */
export function KeyLink({ to, revision }: { to: Bytes; revision?: number | undefined }): JSX.Element {
  return (
    <a class="key" href={addressOfKey(to, revision)}>
      <Name of={to} />
    </a>
  );
}

/** Its label names the prefix, because a page can have many of these. @param isExact whether it is one key */
export function HistoryLink({ of, isExact = false }: { of: Bytes; isExact?: boolean }): JSX.Element {
  const href = addressOfPane({ history: of, exact: isExact ? 1 : undefined });
  return (
    <a class="history-link" href={href} aria-label={`History of ${spell(of) || "all keys"}`}>
      History
    </a>
  );
}

export function Badge({ kind }: { kind: string }): JSX.Element {
  return <span class={`badge ${kind.replace(" ", "-")}`}>{kind}</span>;
}
