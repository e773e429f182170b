// Shows a list of any length in the web console, one page at a time. Every long list uses this, so every row can
// be reached, and the user sees how many there are.

import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { count } from "../data/format.js";

interface PagesProps<T> {
  readonly of: readonly T[];
  readonly size: number;
  /** What the rows are, in the plural. */
  readonly noun: string;
  readonly children: (rows: readonly T[]) => ComponentChildren;
}

export function Pages<T>({ of, size, noun, children }: PagesProps<T>): JSX.Element {
  const [wanted, turnTo] = useState(0);
  const last = Math.max(0, Math.ceil(of.length / size) - 1);
  const page = Math.min(wanted, last);
  const rows = of.slice(page * size, (page + 1) * size);
  // A disabled button would lose the keyboard's focus.
  const button = (text: string, to: number): JSX.Element => (
    <button
      type="button"
      class="plain"
      aria-disabled={to === page}
      aria-label={`${text} page of ${noun}`}
      onClick={() => turnTo(to)}
    >
      {text}
    </button>
  );
  return (
    <>
      {last > 0 && (
        <p class="pager">
          <span>{`${count(page * size + 1)} to ${count(page * size + rows.length)} of ${count(of.length)} ${noun}`}</span>
          {button("First", 0)}
          {button("Previous", Math.max(0, page - 1))}
          {button("Next", Math.min(last, page + 1))}
          {button("Last", last)}
        </p>
      )}
      {children(rows)}
    </>
  );
}

interface TableProps {
  readonly label: string;
  readonly head: readonly string[];
  readonly class?: string;
  readonly children: ComponentChildren;
}

/** A table that scrolls sideways if it must, also with the keyboard. */
export function Table({ label, head, class: classes, children }: TableProps): JSX.Element {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll only what it can focus
    <section class="scroll" aria-label={label} tabIndex={0}>
      <table class={classes}>
        <thead>
          <tr>
            {head.map((text) =>
              text === "" ? (
                <td key={text} />
              ) : (
                <th key={text} scope="col">
                  {text}
                </th>
              ),
            )}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </section>
  );
}
