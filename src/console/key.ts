// The web console's detail pane for one key: its value, updated live; an editor that never overwrites a
// change that the user has not seen; and its history.

import { rejectionView } from "./access.js";
import { ApiError, change, follow, type KeyValue, type WatchEvent } from "./api.js";
import { type Bytes, bytesOf, textOf } from "./bytes.js";
import { getCommand } from "./command.js";
import { button, fill, form, h, messageOf, sureButton } from "./dom.js";
import { historyView, revisionForm } from "./history.js";
import { addressOf, addressOfPrefix, historyLink, printableKey, shownName } from "./names.js";
import { getKey } from "./reads.js";
import { valueView } from "./value.js";

/** @param revision the revision to show; 0 means the current one */
export async function showKey(
  root: HTMLElement,
  key: Bytes,
  revision: number,
  signal: AbortSignal,
): Promise<void> {
  const back = h("a", { class: "back", href: "#/keys/" }, "‹ All keys");
  const title = h("h1", { class: "name" }, shownName(printableKey(key)));
  const body = h("div", {}, h("p", { class: "quiet" }, "Loading…"));
  fill(root, back, title, body);
  const page = new KeyPage(key, signal);
  const load = async (): Promise<number> => {
    const { header, kvs = [] } = await getKey(key, 0, signal);
    page.show(kvs[0], false);
    return Number(header.revision);
  };
  const fail = async (error: unknown): Promise<void> => {
    if (signal.aborted) return;
    const isDenied = error instanceof ApiError && error.isDenied;
    const allowed = isDenied && (await rejectionView(signal).catch(() => undefined));
    fill(body, allowed || h("p", { class: "failure", role: "alert" }, messageOf(error)));
  };
  const onEvents = (events: readonly WatchEvent[]): void => {
    const { type, kv } = events[events.length - 1];
    page.show(type === "DELETE" ? undefined : kv, true);
  };
  try {
    if (revision > 0)
      return fill(body, pastView(key, revision, (await getKey(key, revision, signal)).kvs?.[0], signal));
    const current = await load();
    fill(body, page.element);
    await follow([{ key: btoa(key) }], current + 1, signal, onEvents, () => void load().catch(fail));
  } catch (error) {
    await fail(error);
  }
}

function pastView(key: Bytes, revision: number, kv: KeyValue | undefined, signal: AbortSignal): HTMLElement {
  const now = h("a", { href: addressOf(key) }, "Show the current value");
  const notice = h("p", { class: "notice" }, `You are viewing revision ${revision}. `, now);
  const none = h("p", { class: "quiet" }, "The key did not exist at this revision.");
  const content = kv === undefined ? [none] : [factsOf(kv), valueView(atob(kv.value ?? ""))];
  const command = getCommand(key, [`--rev=${revision}`]);
  return h("div", {}, notice, ...content, command, revisionForm(key), kv && historyView(key, kv, signal));
}

function factsOf(kv: KeyValue): HTMLElement {
  const fact = (name: string, text: string) => h("div", {}, h("dt", {}, name), h("dd", {}, text));
  return h(
    "dl",
    { class: "facts" },
    fact("Revision", kv.mod_revision),
    fact("Version", kv.version),
    fact("Created", `revision ${kv.create_revision}`),
    fact("Lease", kv.lease === undefined ? "none" : BigInt(kv.lease).toString(16)),
  );
}

class KeyPage {
  readonly element: HTMLElement;
  private readonly news = h("p", { class: "news", role: "status" });
  private readonly value = h("div");
  private readonly editor = h("div");
  private readonly more = h("div");
  private readonly history = h("div");
  private readonly buttons: HTMLElement;
  /** The current state of the key; undefined if it does not exist. */
  private current: KeyValue | undefined;

  constructor(
    private readonly key: Bytes,
    private readonly signal: AbortSignal,
  ) {
    const edit = button("Edit", "edits", () => this.edit());
    const remove = sureButton("Delete", "Really delete this key", () => this.remove());
    this.buttons = h("div", { class: "buttons" }, edit, remove);
    this.element = h(
      "div",
      {},
      this.news,
      this.value,
      this.editor,
      this.buttons,
      this.more,
      revisionForm(key),
      this.history,
    );
  }

  /** @param isNews whether this is a live change, possibly by another client */
  show(kv: KeyValue | undefined, isNews: boolean): void {
    const last = this.current;
    this.current = kv;
    this.buttons.hidden = kv === undefined;
    this.news.textContent = isNews
      ? kv === undefined
        ? "Deleted just now"
        : `Changed at revision ${kv.mod_revision}`
      : "";
    fill(this.more, kv !== undefined && getCommand(this.key));
    fill(this.history, kv !== undefined && historyView(this.key, kv, this.signal));
    if (kv !== undefined) return fill(this.value, factsOf(kv), valueView(atob(kv.value ?? "")));
    const create = button("Create it", "edits", () => this.edit());
    const longer = h("a", { href: addressOfPrefix(this.key) }, "Keys with this prefix");
    const before = last && h("a", { href: addressOf(this.key, Number(last.mod_revision)) }, "Previous value");
    fill(
      this.value,
      h(
        "p",
        { class: "quiet links" },
        "There is no such key. ",
        longer,
        " ",
        historyLink(this.key),
        " ",
        before,
      ),
      create,
    );
  }

  private edit(): void {
    const shown = this.current;
    const text = textOf(atob(shown?.value ?? ""));
    const close = (): void => fill(this.editor);
    // A textarea normalizes every line ending to \n, so only values with uniform line endings survive
    // editing.
    const lines = text?.replaceAll("\r\n", "\n");
    const end = text?.includes("\r") ? "\r\n" : "\n";
    if (lines === undefined || lines.includes("\r") || lines.replaceAll("\n", end) !== text) {
      const hint =
        "Editing this value here would corrupt it, because it is binary or has mixed or CR-only line endings. Use etcdctl put.";
      return fill(this.editor, h("p", { class: "failure" }, hint));
    }
    const area = h("textarea", { name: "value", "aria-label": "Value", rows: 12, spellcheck: false });
    area.value = lines;
    const save = async (): Promise<void> => {
      await this.put(area.value.replaceAll("\n", end), shown);
      close();
    };
    const buttons = [h("button", { class: "primary" }, "Save"), button("Cancel", "", close)];
    const editor = form({ class: "editor edits" }, save, area, h("div", { class: "buttons" }, ...buttons));
    fill(this.editor, editor);
    area.focus();
  }

  /** @param seen the version that the user edited */
  private async put(text: string, seen: KeyValue | undefined): Promise<void> {
    const key = btoa(this.key);
    const put = { key, value: btoa(bytesOf(text)), ignore_lease: seen !== undefined };
    if (await this.ifUnchanged(seen, { request_put: put })) return;
    throw new Error(
      "Another client has changed the key since you started editing. The new value is shown above: cancel, and edit again.",
    );
  }

  private async remove(): Promise<void> {
    const isDone = await this.ifUnchanged(this.current, { request_delete_range: { key: btoa(this.key) } });
    if (!isDone) throw new Error("Another client has just changed the key.");
  }

  private async ifUnchanged(seen: KeyValue | undefined, operation: object): Promise<boolean> {
    const condition = { target: "MOD", result: "EQUAL", mod_revision: seen?.mod_revision ?? "0" };
    const request = { compare: [{ key: btoa(this.key), ...condition }], success: [operation] };
    return (await change<{ succeeded?: boolean }>("kv/txn", request)).succeeded === true;
  }
}
