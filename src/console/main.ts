// The entry point of the web console, a browser UI for a cluster's members, keys, leases and users. It draws
// the frame of the page: the header with navigation, the current user and the editing switch; the login form;
// and the banner about a lost connection or leader. A view is a function that fills an element and keeps it
// up to date until its signal is aborted.

import { withoutScheme } from "#diagnosis";
import { readableRanges } from "./access.js";
import {
  ApiError,
  call,
  clusterId,
  events,
  isUserWanted,
  SHORT_TIMEOUT_SECONDS,
  session,
  setEditing,
  signIn,
  signInByCertificate,
  signOut,
} from "./api.js";
import { clientsView } from "./clients.js";
import { cluster } from "./cluster.js";
import { button, fill, form, h, messageOf } from "./dom.js";
import { diagnoseNow, FindingsList } from "./findings.js";
import { keysView } from "./keys.js";
import { leasesView } from "./leases.js";
import { membersView } from "./members.js";
import { areReadsLocal } from "./reads.js";
import { usersView } from "./users.js";
import { watchView } from "./watch.js";

/** @returns a function that is called with the rest of the URL fragment whenever that changes */
type View = (root: HTMLElement, signal: AbortSignal) => Promise<((rest: string) => void) | undefined>;

const VIEWS: Readonly<Record<string, { readonly title: string; readonly view: View }>> = {
  members: { title: "Members", view: membersView },
  keys: { title: "Keys", view: keysView },
  watch: { title: "Changes", view: watchView },
  leases: { title: "Leases", view: leasesView },
  clients: { title: "Clients", view: clientsView },
  users: { title: "Users", view: usersView },
};

const [top, banner, main] = ["top", "banner", "main"].map((id) => document.getElementById(id)!);
const clusterName = h("span", { class: "host" });
/** The delay before a view that failed with a transient error is loaded again. */
const RETRY_MS = 5000;
let shown = "";
let controller = new AbortController();
let follow: ((rest: string) => void) | undefined;
/** Whether authentication is enabled; undefined until that is known. */
let hasUsers: boolean | undefined;
/** The common name of the client certificate, which need not be a user; "" if there is none. */
let certificateName = "";
let hasFailed = false;
/** Whether the last session expired. */
let hasExpired = false;
/** After a session with a password, the certificate's user must not take over. */
let hasSignedIn = session !== undefined;

/** `#/keys/rest` is the view `keys`. */
function address(): [name: string, rest: string] {
  const [, name = "", rest = ""] = /^#\/(\w+)\/?(.*)$/s.exec(location.hash) ?? [];
  return Object.hasOwn(VIEWS, name) ? [name, rest] : ["members", ""];
}

async function show(isReload = false): Promise<void> {
  const [name, rest] = address();
  if (name === shown && !isReload) return follow?.(rest);
  shown = name;
  controller.abort();
  controller = new AbortController();
  const { signal } = controller;
  follow = undefined;
  hasFailed = false;
  // An error message stays on screen while the view is reloading.
  const failure = isReload ? main.querySelector(".failed") : null;
  const root = h("div", { class: `view ${name}` }, failure ?? h("p", { class: "quiet" }, "Loading…"));
  fill(main, root);
  document.title = `${VIEWS[name].title} · etcd console`;
  drawTop();
  try {
    hasUsers ??= await areUsersOn(signal);
    if (hasUsers !== false && session === undefined && !hasSignedIn)
      certificateName = await signInByCertificate(signal);
    if (signal.aborted) return;
    drawTop();
    if (hasUsers && session === undefined) return showSignIn(root);
    const next = await VIEWS[name].view(root, signal);
    if (signal.aborted) return;
    follow = next;
    follow?.(address()[1]);
  } catch (error) {
    if (signal.aborted) return;
    hasFailed = true;
    fillWithFindings(root, failureOf(error));
    if (error instanceof ApiError && error.isTransient)
      setTimeout(() => !signal.aborted && show(true), RETRY_MS);
  }
}

/**
 * Whether authentication is enabled. Without a leader the result is true or undefined, never false: the
 * Members view works regardless, and the other views find out from their own requests.
 */
async function areUsersOn(signal: AbortSignal): Promise<boolean | undefined> {
  if (cluster.hasLeader === false) return (await isUserWanted(signal)) || undefined;
  try {
    return (
      (await call<{ enabled?: boolean }>("auth/status", {}, signal, SHORT_TIMEOUT_SECONDS)).enabled === true
    );
  } catch (error) {
    // With authentication enabled, etcd 3.5 responds only to root.
    if (error instanceof ApiError && (error.needsUser || error.isDenied)) return true;
    if (error instanceof ApiError && error.isTransient && cluster.isConnected !== false)
      return (await isUserWanted(signal)) || undefined;
    throw error;
  }
}

function failureOf(error: unknown): HTMLElement {
  const isDenied = error instanceof ApiError && error.isDenied;
  const isTransient = error instanceof ApiError && error.isTransient;
  const [title, text] = isDenied
    ? [
        "Permission denied",
        `The roles of ${session?.user ?? "this client"} do not allow this. A user with the root role can grant the permission.`,
      ]
    : isTransient && areReadsLocal()
      ? [
          "Unavailable without quorum",
          "This view needs a leader, and the cluster has none. You can still see members and keys.",
        ]
      : [isTransient ? "Temporarily unavailable" : "The request failed", messageOf(error)];
  const again = button("Try again", "", () => show(true));
  return h("section", { class: "empty failed" }, h("h1", {}, title), h("p", {}, text), again);
}

/** Explains why the page asks the user to sign in. */
function signInText(): string {
  if (hasExpired)
    return "Your session has expired, because it was idle or because users or roles have changed. Sign in again.";
  if (areReadsLocal())
    return "You cannot sign in while the cluster has no quorum. Tabs that are already signed in keep working, and so does a client certificate that names a user.";
  const text = "Sign in as a user of the cluster. The console has that user's permissions.";
  if (certificateName === "" || session !== undefined) return text;
  return `The client certificate's common name, ${certificateName}, is not a user of the cluster. ${text}`;
}

function showSignIn(root: HTMLElement): void {
  const name = h("input", { name: "user", autocomplete: "username", required: true, autocapitalize: "none" });
  const password = h("input", { name: "password", type: "password", autocomplete: "current-password" });
  const work = async ({ user, password }: Readonly<Record<string, string>>): Promise<void> => {
    try {
      await signIn(user, password);
    } catch (error) {
      const isWrong = error instanceof ApiError && /authentication failed/.test(error.message);
      throw isWrong ? new Error("There is no such user, or the password is wrong.") : error;
    }
    hasExpired = false;
    hasSignedIn = true;
    setEditing(false);
    await cluster.poll();
    // Cache the user's permissions now, because they cannot be read without a quorum. Views that need them
    // retry.
    void readableRanges(new AbortController().signal).catch(() => {});
    await show(true);
  };
  const fields = [h("label", {}, "User", name), h("label", {}, "Password", password)];
  const parts = [h("h1", {}, "Sign in"), h("p", { class: "quiet" }, signInText()), ...fields];
  // A user who is signed in by certificate can go back.
  const cancel = session !== undefined && button("Cancel", "", () => show(true));
  const submit = h("button", { class: "primary" }, "Sign in");
  const sign = form({ class: "sign-in" }, work, ...parts, submit, cancel);
  fillWithFindings(root, sign);
  name.focus();
}

/** Shows the findings above a login form or an error, because a fault may be the reason for it. */
function fillWithFindings(root: HTMLElement, content: HTMLElement): void {
  const list = new FindingsList();
  const draw = (): void => list.show(diagnoseNow(undefined).confirmed);
  cluster.addEventListener("change", draw, { signal: controller.signal });
  draw();
  root.className = "view";
  fill(root, list.element, content);
}

function drawTop(): void {
  const links = Object.entries(VIEWS).map(([name, { title }]) =>
    h("a", { href: `#/${name}`, "aria-current": name === shown ? "page" : undefined }, title),
  );
  const editing: HTMLInputElement = h("input", {
    type: "checkbox",
    role: "switch",
    checked: document.body.classList.contains("editing"),
    change: () => setEditing(editing.checked),
  });
  const leave = (): void => {
    signOut();
    setEditing(false);
    void show(true);
  };
  const change = (): void => {
    controller.abort();
    controller = new AbortController();
    shown = "";
    showSignIn(main.querySelector<HTMLElement>(".view")!);
  };
  const user =
    session === undefined
      ? []
      : [
          h("span", { class: "user" }, session.user),
          session.token === undefined ? button("Change user", "", change) : button("Sign out", "", leave),
        ];
  const canEdit = hasUsers === false || session !== undefined;
  const hadFocus = top.contains(document.activeElement);
  fill(
    top,
    h("a", { class: "brand", href: "#/members" }, "etcd"),
    clusterName,
    h("nav", { "aria-label": "Views" }, ...links),
    h("div", { class: "session" }, canEdit && h("label", { class: "switch" }, editing, "Editing"), ...user),
  );
  if (hadFocus) top.querySelector<HTMLElement>("[aria-current]")!.focus();
}

/** Names the cluster by its id and endpoints. The page's own address says nothing under `etcdctl console`. */
function drawClusterName(): void {
  const endpoints = cluster.members.map(({ endpoint }) => withoutScheme(endpoint)).filter(Boolean);
  const more = endpoints.length > 1 ? ` and ${endpoints.length - 1} more` : "";
  const address = `${endpoints[0] ?? location.host}${more}`;
  clusterName.textContent = clusterId === "" ? address : `cluster ${clusterId} at ${address}`;
  clusterName.title = endpoints.join(", ");
}

function drawBanner(): void {
  const text =
    cluster.isConnected === false
      ? `No connection to ${location.host}. Retrying…`
      : cluster.hasLeader === false
        ? "The cluster has no leader, so writes fail until it has a quorum again. You are seeing one member's local data, which may be stale."
        : areReadsLocal()
          ? "This member cannot reach the leader. You are seeing its local data, which may be stale."
          : "";
  const isBack = text === "" && !banner.hidden;
  banner.hidden = text === "";
  if (banner.textContent !== text) banner.textContent = text;
  if (isBack && hasFailed) void show(true);
}

document.querySelector(".skip")!.addEventListener("click", (event) => {
  event.preventDefault(); // following "#main" would switch to the default view
  main.focus();
});
addEventListener("hashchange", () => void show());
events.addEventListener("over", () => {
  setEditing(false);
  hasUsers = undefined;
  hasExpired = true;
  void show(true);
});
events.addEventListener("identified", drawClusterName);
cluster.addEventListener("change", drawClusterName);
cluster.addEventListener("change", drawBanner);
// Poll first: whether there is a leader decides whether the first view uses linearizable reads.
void cluster.poll().then(() => show());
