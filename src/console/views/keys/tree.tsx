// The web console's tree of keys. Each open directory is a resource of its own (state/listing.ts).

import { createContext, type JSX } from "preact";
import { useContext, useLayoutEffect, useMemo, useState } from "preact/hooks";
import { addressOfKey } from "../../data/address.js";
import { type Bytes, EVERYTHING, isPrefix, isSingle, LAST, type Range } from "../../data/bytes.js";
import { count, plural } from "../../data/format.js";
import { nameOfRange, spell } from "../../data/names.js";
import { Listing } from "../../state/listing.js";
import { countKeys } from "../../state/reads.js";
import { Loaded, useResource } from "../../ui/loaded.js";
import { HistoryLink, Segments } from "../../ui/names.js";

const REFRESH_MS = 5000;
/** The most characters shown in a row. */
const LABEL_MAX = 80;
/** If a user has several ranges, this many start out expanded. */
const OPEN_MAX = 5;

/** The key that is open in the pane. */
const Chosen = createContext<Bytes | undefined>(undefined);

/** The ranges that a user may read, at the top of the tree. */
export function RangesTree({
  ranges,
  chosen,
}: {
  ranges: readonly Range[];
  chosen: Bytes | undefined;
}): JSX.Element {
  const isAll = ranges[0]?.start === EVERYTHING.start && ranges[0].end === LAST;
  return (
    <Chosen.Provider value={chosen}>
      {isAll ? <Tree prefix="" ranges={ranges} /> : <Ranges ranges={ranges} />}
    </Chosen.Provider>
  );
}

/** The keys with a prefix. */
export function Tree({ prefix, ranges }: { prefix: Bytes; ranges: readonly Range[] }): JSX.Element {
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: the keys are pressed on the links and buttons inside
    <div class="tree" onKeyDown={moveFocus}>
      {ranges.length === 0 && <p class="quiet">You are not allowed to read any keys with this prefix.</p>}
      {ranges.map((keys) => (
        <Directory key={keys.start} keys={keys} prefix={prefix} />
      ))}
    </div>
  );
}

function Ranges({ ranges }: { ranges: readonly Range[] }): JSX.Element {
  const counts = useResource<number[]>(
    () =>
      ({ signal }) =>
        countKeys(ranges, signal),
    REFRESH_MS,
    [],
  ).state.value;
  return (
    <ul class="tree" onKeyDown={moveFocus}>
      {ranges.map((keys, i) => {
        if (isSingle(keys)) return <Leaf key={keys.start} name={keys.start} prefix="" />;
        const prefix = isPrefix(keys) ? keys.start.slice(0, keys.start.lastIndexOf("/") + 1) : "";
        const label = prefix === keys.start ? spell(prefix) : nameOfRange(keys);
        const size = counts.error === undefined ? counts.value?.[i] : undefined;
        return (
          <Folder key={keys.start} {...{ label, prefix, keys, size }} opens={ranges.length <= OPEN_MAX} />
        );
      })}
    </ul>
  );
}

function Directory({ keys, prefix }: { keys: Range; prefix: Bytes }): JSX.Element {
  const listing = useMemo(() => new Listing(keys, prefix), []);
  const resource = useResource(() => listing.load, REFRESH_MS, []);
  const more = (): void => {
    listing.showMore();
    resource.reload();
  };
  return (
    <Loaded from={resource}>
      {({ entries, left }) => (
        <ul>
          {entries.map(({ name, keys, count: size }) =>
            keys === undefined ? (
              <Leaf key={name} name={name} prefix={prefix} />
            ) : (
              <Folder
                key={name}
                label={labelOf(name, prefix)}
                prefix={name}
                keys={keys}
                size={size}
                opens={entries.length === 1 && left === 0}
              />
            ),
          )}
          {left === undefined && <li class="quiet loading">Loading…</li>}
          {left === 0 && entries.length === 0 && <li class="quiet">There are no keys.</li>}
          {left !== undefined && left > 0 && (
            <li key="">
              <button type="button" class="row more" onClick={more}>
                More… <span class="count">{plural(left, "key")} left</span>
              </button>
            </li>
          )}
        </ul>
      )}
    </Loaded>
  );
}

function Leaf({ name, prefix }: { name: Bytes; prefix: Bytes }): JSX.Element {
  return (
    <li>
      <a
        class="row"
        href={addressOfKey(name)}
        title={spell(name)}
        aria-current={useContext(Chosen) === name || undefined}
      >
        <Label text={labelOf(name, prefix)} />
      </a>
    </li>
  );
}

interface FolderProps {
  readonly label: string;
  /** The common prefix of its keys, which is left out of its entries' labels. */
  readonly prefix: Bytes;
  readonly keys: Range;
  readonly size: number | undefined;
  /** Whether it expands by itself. */
  readonly opens: boolean;
}

function Folder({ label, prefix, keys, size, opens }: FolderProps): JSX.Element {
  const [isOpen, setOpen] = useState(opens);
  useLayoutEffect(() => {
    if (opens) setOpen(true);
  }, [opens]);
  // A range of a permission need not be a prefix.
  const shown = isPrefix(keys) ? keys.start : prefix;
  return (
    <li>
      <div class="folder-line">
        <button
          type="button"
          class="row folder"
          title={label}
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          <Label text={label} />
          <span class="count">{size !== undefined && count(size)}</span>
        </button>
        {shown !== "" && <HistoryLink of={shown} />}
      </div>
      {isOpen && <Directory keys={keys} prefix={prefix} />}
    </li>
  );
}

function labelOf(name: Bytes, prefix: Bytes): string {
  return spell(name.slice(prefix.length)) || spell(name);
}

/** Long names often differ only at their ends. */
function Label({ text }: { text: string }): JSX.Element {
  const chars = Array.from(text);
  const short =
    chars.length <= LABEL_MAX
      ? chars
      : [...chars.slice(0, LABEL_MAX / 2), "…", ...chars.slice(1 - LABEL_MAX / 2)];
  return (
    <span class="label">
      <Segments text={short.join("")} />
    </span>
  );
}

/** The up and down keys move between rows; right and left expand and collapse directories. */
function moveFocus(event: KeyboardEvent): void {
  const row = (event.target as Element).closest<HTMLElement>(".row");
  const rows = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>(".row")];
  const at = row === null ? -1 : rows.indexOf(row);
  const isOpen = row?.getAttribute("aria-expanded");
  if (event.key === "ArrowDown") rows[at + 1]?.focus();
  else if (event.key === "ArrowUp") rows[at - 1]?.focus();
  else if (event.key === "ArrowRight" && isOpen === "false") row?.click();
  else if (event.key === "ArrowLeft" && isOpen === "true") row?.click();
  else if (event.key === "ArrowLeft")
    row?.closest("ul")?.closest("li")?.querySelector<HTMLElement>(".row")?.focus();
  else return;
  event.preventDefault();
}
