// The Leases view of the web console, which lists each lease with its remaining TTL and its attached keys.

import { ApiError, call, change, repeat } from "./api.js";
import { button, fill, h, plural, sureButton, table } from "./dom.js";
import { keyLink } from "./names.js";

/** The number of leases loaded at a time. Each takes a request of its own. */
const PAGE = 50;
const KEYS_SHOWN = 5;
const REFRESH_MS = 5000;

interface Lease {
  readonly ID: string;
  /** In seconds; -1 if the lease has expired. */
  readonly TTL?: string;
  readonly grantedTTL?: string;
  readonly keys?: readonly string[];
}

export async function leasesView(root: HTMLElement, signal: AbortSignal): Promise<undefined> {
  let count = PAGE;
  const draw = async (): Promise<void> => {
    const { leases = [] } = await call<{ leases?: readonly { ID: string }[] }>("lease/leases", {}, signal);
    const all = await Promise.all(leases.slice(0, count).map(({ ID }) => detailsOf(ID, signal)));
    const rows = all.filter(({ TTL }) => TTL !== "-1").map((lease) => rowOf(lease, draw));
    if (leases.length === 0) return fill(root, h("p", { class: "empty quiet" }, "There are no leases."));
    const more = (): void => {
      count += PAGE;
      void draw();
    };
    const head = ["Lease", "Left", "Granted", "Keys", ""];
    fill(
      root,
      h("p", { class: "quiet" }, plural(leases.length, "lease")),
      h("div", { class: "scroll" }, table("", head, h("tbody", {}, ...rows))),
      leases.length > count && button("More…", "", more),
    );
  };
  await draw();
  // Do not redraw a row while it has the focus or is asking for confirmation.
  repeat(REFRESH_MS, signal, async () => {
    if (!root.contains(document.activeElement)) await draw();
  });
}

/** A user may see that a lease exists without being allowed to read its keys. */
async function detailsOf(ID: string, signal: AbortSignal): Promise<Lease> {
  try {
    return await call<Lease>("lease/timetolive", { ID, keys: true }, signal);
  } catch (error) {
    if (error instanceof ApiError && error.isDenied) return call<Lease>("lease/timetolive", { ID }, signal);
    throw error;
  }
}

function rowOf({ ID, TTL = "0", grantedTTL = "0", keys = [] }: Lease, redraw: () => Promise<void>) {
  const revoke = async (): Promise<void> => {
    await change("lease/revoke", { ID });
    await redraw();
  };
  const links = keys.slice(0, KEYS_SHOWN).map((key) => keyLink(atob(key)));
  const more = keys.length - links.length;
  const question = keys.length === 0 ? "Really revoke" : `Revoke, and delete ${plural(keys.length, "key")}`;
  return h(
    "tr",
    {},
    h("th", { scope: "row", class: "number" }, BigInt(ID).toString(16)),
    h("td", { class: "number" }, `${TTL} s`),
    h("td", { class: "number" }, `${grantedTTL} s`),
    h(
      "td",
      { class: "key links" },
      ...links,
      more > 0 && `and ${more.toLocaleString("en")} more`,
      keys.length === 0 && "–",
    ),
    h("td", {}, sureButton("Revoke", question, revoke)),
  );
}
