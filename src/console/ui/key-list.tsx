// A list of links to keys, in pages.

import type { JSX } from "preact";
import type { Bytes } from "../data/bytes.js";
import { KeyLink } from "./names.js";
import { Pages } from "./pages.js";

export function KeyList({ keys, pageSize }: { keys: readonly Bytes[]; pageSize: number }): JSX.Element {
  return (
    <Pages of={keys} size={pageSize} noun="keys">
      {(page) => (
        <ul class="found">
          {page.map((key) => (
            <li key={key}>
              <KeyLink to={key} />
            </li>
          ))}
        </ul>
      )}
    </Pages>
  );
}
