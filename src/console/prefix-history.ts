// The history of a prefix in the web console: the revisions that changed its keys, newest first, each with
// the `etcdctl undo` command that goes back to the state before it. The page itself undoes nothing.

import { call, follow, type WatchEvent } from "./api.js";
import { type Bytes, type Range, rangeFields, within } from "./bytes.js";
import { undoCommand } from "./command.js";
import { fill, h, messageOf, plural, timeText } from "./dom.js";
import { addressOf, addressOfHistory, addressOfPrefix, printableKey, shownName } from "./names.js";
import { range } from "./reads.js";

/** How many revisions of the cluster a page searches. */
const SPAN = 10_000;
/** The most revisions that a page shows, and the most keys for each of them. */
const REVISIONS_MAX = 100;
const KEYS_MAX = 20;

interface Mark {
  readonly revision: string;
  readonly time_ms: string;
}

/** @param upTo the newest revision to show; 0 follows the changes as they happen */
export async function showHistory(
  root: HTMLElement,
  prefix: Bytes,
  upTo: number,
  readable: readonly Range[],
  signal: AbortSignal,
): Promise<void> {
  const back = h("a", { class: "back", href: addressOfPrefix(prefix) }, "‹ Keys");
  const title = h("h1", { class: "name" }, "History of ", shownName(printableKey(prefix) || "all keys"));
  const list = h("section", { class: "history", "aria-label": "History" });
  const end = h("p", { class: "quiet", role: "status" }, "Loading…");
  fill(root, back, title, list, end);
  const ranges = within(prefix, readable);
  if (ranges.length === 0) return fill(end, "You are not allowed to read any keys with this prefix.");
  try {
    const { header } = await range(ranges[0], { limit: 1, keys_only: true }, signal);
    const marks = await marksOf(signal);
    /** The page shows the changes after this revision. */
    let after = Math.max(1, (upTo || Number(header.revision)) - SPAN);
    let compacted = 1;
    const revisions = new Map<number, WatchEvent[]>();
    const views = new Map<number, HTMLElement>();
    const show = (): void => {
      const newestFirst = [...revisions.keys()].sort((a, b) => b - a);
      after = Math.max(after, newestFirst[REVISIONS_MAX] ?? 0);
      for (const revision of newestFirst) {
        if (revision <= after) for (const map of [revisions, views]) map.delete(revision);
        else if (!views.has(revision))
          views.set(revision, revisionView(prefix, revisions.get(revision)!, marks));
      }
      fill(list, ...newestFirst.map((revision) => views.get(revision)));
      fill(end, ...endOfListNote(prefix, after, compacted));
    };
    const onEvents = (events: readonly WatchEvent[]): void => {
      for (const { type, kv } of events) {
        const revision = Number(kv.mod_revision);
        if (upTo > 0 && revision > upTo) break;
        if (!revisions.has(revision)) revisions.set(revision, []);
        revisions.get(revision)!.push({ ...(type && { type }), kv: { ...kv, value: "" } });
        views.delete(revision);
      }
      show();
    };
    const onGap = (revision: number): void => {
      compacted = revision;
      after = Math.max(after, revision);
      show();
    };
    show();
    await follow(ranges.map(rangeFields), after, signal, onEvents, onGap);
  } catch (error) {
    if (!signal.aborted) fill(end, h("span", { class: "failure", role: "alert" }, messageOf(error)));
  }
}

/**
 * The Go etcd has no timeline, and a member without a quorum cannot serve it. The page then omits the times.
 */
function marksOf(signal: AbortSignal): Promise<readonly Mark[]> {
  return call<{ marks?: Mark[] }>("timeline/marks", {}, signal).then(
    ({ marks = [] }) => marks,
    () => [],
  );
}

function endOfListNote(prefix: Bytes, after: number, compacted: number): (string | HTMLElement)[] {
  if (after === 1) return ["There are no older changes."];
  if (after <= compacted)
    return [
      `The changes up to revision ${after} have been compacted. etcdctl history --from reads them from backups.`,
    ];
  return [h("a", { href: addressOfHistory(prefix, after) }, `Changes up to revision ${after}`)];
}

function revisionView(prefix: Bytes, events: readonly WatchEvent[], marks: readonly Mark[]): HTMLElement {
  const revision = Number(events[0].kv.mod_revision);
  const at = marks.findIndex((mark) => Number(mark.revision) >= revision);
  const time = at > 0 ? `${timeText(Number(marks[at].time_ms))}, ` : "";
  const facts = h("span", { class: "quiet" }, ` ${time}${plural(events.length, "key")}`);
  const lines = events.slice(0, KEYS_MAX).map(({ type, kv }) => {
    const key = atob(kv.key);
    const kind = type === "DELETE" ? "deleted" : kv.version === "1" ? "created" : "changed";
    const href = addressOf(key, type === "DELETE" ? revision - 1 : revision);
    const link = h("a", { class: "name", href }, shownName(printableKey(key)));
    return h("div", {}, h("span", { class: `badge ${kind}` }, kind), " ", link);
  });
  const more =
    events.length > KEYS_MAX && h("div", { class: "quiet" }, `and ${events.length - KEYS_MAX} more`);
  const heading = h("h3", {}, `Revision ${revision}`, facts);
  return h("article", { class: "version" }, heading, ...lines, more, undoCommand(prefix, revision - 1));
}
