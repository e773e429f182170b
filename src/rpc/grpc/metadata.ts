// gRPC call metadata, which is the header fields of a request or response as the application sees them.
// Lookup is a linear search, because there are only about a dozen fields, and a peer could choose names that
// collide in a hash map.

import type { HeaderField } from "../http2/header-field.js";

export class Metadata {
  /**
   * The application may cache values derived from the metadata here. Requests with equal headers may share
   * it.
   */
  derived: unknown = undefined;

  constructor(readonly fields: readonly HeaderField[]) {}

  /**
   * Returns the first value of a field. Names are lowercase, and pseudo-headers such as ":authority" work
   * too.
   */
  get(name: string): string | undefined {
    const fields = this.fields;
    for (let i = 0; i < fields.length; i++) if (fields[i].name === name) return fields[i].value;
    return undefined;
  }
}
