// The URL fragments of the web console, such as `#/keys/%2Fapp%2Fconfig?revision=12`. Keys appear in their
// spelling (names.ts), so that an address can also be typed. A "/" at the end, unless it is percent-encoded,
// selects the keys with that prefix.

import type { Bytes } from "./bytes.js";
import { keyOf, spell } from "./names.js";

export interface Address {
  readonly view: string;
  readonly key: Bytes;
  readonly isPrefix: boolean;
  readonly options: ReadonlyMap<string, Bytes>;
}

type Options = Readonly<Record<string, Bytes | number | undefined>>;

export function parseAddress(fragment: string): Address {
  const [, view = "", path = "", query = ""] = /^#\/(\w+)\/?([^?]*)\??(.*)$/s.exec(fragment) ?? [];
  const pairs = query.split("&").map((pair) => /^([^=]*)=?(.*)$/s.exec(pair)!);
  const options = new Map(
    pairs.filter(([all]) => all !== "").map(([, name, value]) => [name, decoded(value)]),
  );
  const isPrefix = path.endsWith("/");
  // A typed address such as #/keys//app/ has no separate slash to mark the prefix.
  const isTyped = path.slice(0, -1).includes("/");
  return { view, key: decoded(isPrefix && !isTyped ? path.slice(0, -1) : path), isPrefix, options };
}

export function addressOf(view: string, key: Bytes = "", options: Options = {}): string {
  const pairs = Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encoded(String(value))}`],
  );
  return `#/${view}/${encoded(key)}${pairs.length === 0 ? "" : `?${pairs.join("&")}`}`;
}

/** @param revision undefined means the current one */
export function addressOfKey(key: Bytes, revision?: number | string): string {
  return addressOf("keys", key, { revision });
}

export function addressOfPrefix(prefix: Bytes): string {
  return prefix === "" ? addressOf("keys") : `${addressOfKey(prefix)}/`;
}

/** The address of a pane of the Keys view that is not about one key, such as `{ sizes: prefix }`. */
export function addressOfPane(options: Options): string {
  return addressOf("keys", "", options);
}

function encoded(key: Bytes): string {
  return encodeURIComponent(spell(key));
}

/** Unlike `decodeURIComponent`, this accepts a lone "%", and bytes that are not UTF-8. */
function decoded(text: string): Bytes {
  const byte = (_: string, hex: string): string =>
    /^[89a-f]/i.test(hex) ? `\\x${hex}` : decodeURIComponent(`%${hex}`);
  return keyOf(text.replace(/%([\da-f]{2})/gi, byte));
}
