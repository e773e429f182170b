// The static and dynamic tables that HPACK indexes refer to (RFC 7541 §2.3). Indexes 1 to 61 are the static
// table. The dynamic table follows, newest entry first.

import { Ring } from "#base";
import { BUDGETS } from "../budgets.js";
import { HeaderField } from "./header-field.js";

/** RFC 7541 Appendix A. A space separates name and value. */
const STATIC_FIELDS: readonly string[] = [
  ":authority",
  ":method GET",
  ":method POST",
  ":path /",
  ":path /index.html",
  ":scheme http",
  ":scheme https",
  ":status 200",
  ":status 204",
  ":status 206",
  ":status 304",
  ":status 400",
  ":status 404",
  ":status 500",
  "accept-charset",
  "accept-encoding gzip, deflate",
  "accept-language",
  "accept-ranges",
  "accept",
  "access-control-allow-origin",
  "age",
  "allow",
  "authorization",
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "content-length",
  "content-location",
  "content-range",
  "content-type",
  "cookie",
  "date",
  "etag",
  "expect",
  "expires",
  "from",
  "host",
  "if-match",
  "if-modified-since",
  "if-none-match",
  "if-range",
  "if-unmodified-since",
  "last-modified",
  "link",
  "location",
  "max-forwards",
  "proxy-authenticate",
  "proxy-authorization",
  "range",
  "referer",
  "refresh",
  "retry-after",
  "server",
  "set-cookie",
  "strict-transport-security",
  "transfer-encoding",
  "user-agent",
  "vary",
  "via",
  "www-authenticate",
];

/** The static entries by index. Slot 0 is unused. */
export const STATIC_TABLE: readonly HeaderField[] = [
  new HeaderField(":unused", ""),
  ...STATIC_FIELDS.map((text) => {
    const space = text.indexOf(" ");
    return space < 0
      ? new HeaderField(text, "")
      : new HeaderField(text.slice(0, space), text.slice(space + 1));
  }),
];

// All connections share these fields, so their memory is never charged to a stream.
for (const field of STATIC_TABLE) field.holders = 1;

export const STATIC_COUNT = STATIC_FIELDS.length;

/** For the encoder: maps a name, or a name with its value ("name\0value"), to its static index. */
export const STATIC_INDEX: ReadonlyMap<string, number> = buildStaticIndex();

function buildStaticIndex(): Map<string, number> {
  const index = new Map<string, number>();
  for (let i = STATIC_COUNT; i >= 1; i--) {
    const field = STATIC_TABLE[i];
    index.set(field.name, i);
    index.set(`${field.name}\0${field.value}`, i);
  }
  return index;
}

/** A dynamic table. `generation` changes whenever an index may refer to a different field than before. */
export class DynamicTable {
  generation = 0;
  bytes = 0;
  private bytesMax: number = BUDGETS.headerTableBytes;
  /** Oldest first. */
  readonly fields = new Ring<HeaderField>();

  /** Returns the field at a static or dynamic index, or undefined if there is none. */
  lookup(index: number): HeaderField | undefined {
    if (index <= STATIC_COUNT) return index === 0 ? undefined : STATIC_TABLE[index];
    const position = this.fields.length - (index - STATIC_COUNT);
    return position < 0 ? undefined : this.fields.peek(position);
  }

  /** Inserts a field and evicts old ones. A field larger than the table empties it (RFC 7541 §4.4). */
  insert(field: HeaderField): void {
    this.generation++;
    this.evictTo(this.bytesMax - field.size);
    if (field.size > this.bytesMax) return;
    this.fields.push(field);
    this.bytes += field.size;
  }

  /** Applies a size update, which the caller has checked against the limit. */
  resize(bytesMax: number): void {
    this.generation++;
    this.bytesMax = bytesMax;
    this.evictTo(bytesMax);
  }

  private evictTo(bytes: number): void {
    while (this.fields.length > 0 && this.bytes > bytes) this.bytes -= this.fields.shift()!.size;
  }
}
