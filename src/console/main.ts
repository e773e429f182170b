// The frame of the page: navigation, the user, the switch for editing, and what concerns every view: signing in, and notices about the
// connection and the leader. A view is a function that fills an element and works until its signal is aborted.

import { readableRanges } from "./access.js";
import {
  ApiError,
  call,
  events,
  isUserWanted,
  SHORT_TIMEOUT,
  session,
  setEditing,
  signIn,
  signInByCertificate,
  signOut,
} from "./api.js";
import { clientsView } from "./clients.js";
import { cluster } from "./cluster.js";
import { button, fill, form, h, messageOf } from "./dom.js";
import { FindingsList, findingsNow } from "./findings.js";
import { keysView } from "./keys.js";
import { leasesView } from "./leases.js";
import { membersView } from "./members.js";
import { areReadsLocal } from "./reads.js";
import { usersView } from "./users.js";
import { watchView } from "./watch.js";

/** @returns what is called with the rest of the address, whenever that changes */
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
/** Until a view that may work later is tried again. */
const AGAIN_MS = 5000;
let shown = "";
let controller = new AbortController();
let follow: ((rest: string) => void) | undefined;
/** Whether the cluster has users; undefined until it has said so. */
let hasUsers: boolean | undefined;
/** The name in the client's certificate, which may be no user's; "" without one. */
let certificateName = "";
let hasFailed = false;
/** The last session ended by itself. */
let isOver = false;

/** `#/keys/rest` is the view `keys`. */
function address(): [name: string, rest: string] {
  const [, name = "", rest = ""] = /^#\/(\w+)\/?(.*)$/s.exec(location.hash) ?? [];
  return Object.hasOwn(VIEWS, name) ? [name, rest] : ["members", ""];
}

async function show(isAnew = false): Promise<void> {
  const [name, rest] = address();
  if (name === shown && !isAnew) return follow?.(rest);
  shown = name;
  controller.abort();
  controller = new AbortController();
  const { signal } = controller;
  follow = undefined;
  hasFailed = false;
  // What has failed stays until there is something better.
  const failure = isAnew ? main.querySelector(".failed") : null;
  const root = h("div", { class: `view ${name}` }, failure ?? h("p", { class: "quiet" }, "Loading…"));
  fill(main, root);
  document.title = `${VIEWS[name].title} · etcd console`;
  drawTop();
  try {
    hasUsers ??= await areUsersOn(signal);
    if (hasUsers !== false && session === undefined) certificateName = await signInByCertificate(signal);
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
    if (error instanceof ApiError && error.isPassing)
      setTimeout(() => !signal.aborted && show(true), AGAIN_MS);
  }
}

/** Without a leader, who decides it, undefined or true. Members can be looked at all the same; for other views their own calls tell. */
async function areUsersOn(signal: AbortSignal): Promise<boolean | undefined> {
  if (cluster.hasLeader === false) return (await isUserWanted(signal)) || undefined;
  try {
    return (await call<{ enabled?: boolean }>("auth/status", {}, signal, SHORT_TIMEOUT)).enabled === true;
  } catch (error) {
    if (error instanceof ApiError && error.isPassing && cluster.isConnected !== false)
      return (await isUserWanted(signal)) || undefined;
    throw error;
  }
}

function failureOf(error: unknown): HTMLElement {
  const isDenied = error instanceof ApiError && error.isDenied;
  const isPassing = error instanceof ApiError && error.isPassing;
  const [title, text] = isDenied
    ? [
        "You may not see this",
        `The roles of ${session?.user ?? "this client"} do not allow it. A user with the role root can change that.`,
      ]
    : isPassing && areReadsLocal()
      ? [
          "Not without a majority",
          "Only the leader knows this, and the cluster has none. Members and keys can be read.",
        ]
      : [isPassing ? "Not now" : "This did not work", messageOf(error)];
  const again = button("Try again", "", () => show(true));
  return h("section", { class: "empty failed" }, h("h1", {}, title), h("p", {}, text), again);
}

/** Why the page asks for a user. */
function signInText(): string {
  if (isOver)
    return "Your session has ended: it was not used for long, or users or roles have changed. Sign in again.";
  if (areReadsLocal())
    return "Signing in needs a majority of the members. Until then keys are shown only to a page that has signed in before, and to certificates that name a user.";
  const text = "Sign in as a user of the cluster. You can do here what that user may.";
  if (certificateName === "" || session !== undefined) return text;
  return `The name in the certificate of this client, ${certificateName}, is no user of the cluster. ${text}`;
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
    isOver = false;
    // Without a majority the cluster does not tell them.
    void readableRanges(new AbortController().signal).catch(() => {});
    await show(true);
  };
  const fields = [h("label", {}, "User", name), h("label", {}, "Password", password)];
  const parts = [h("h1", {}, "Sign in"), h("p", { class: "quiet" }, signInText()), ...fields];
  // A certificate has signed in already.
  const cancel = session !== undefined && button("Cancel", "", () => show(true));
  const submit = h("button", { class: "primary" }, "Sign in");
  const sign = form({ class: "sign-in" }, work, ...parts, submit, cancel);
  fillWithFindings(root, sign);
  name.focus();
}

/** What is wrong with the cluster may be the reason why the page cannot show more. */
function fillWithFindings(root: HTMLElement, content: HTMLElement): void {
  const list = new FindingsList();
  const draw = (): void => list.show(findingsNow(undefined));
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
    h("span", { class: "host" }, location.host),
    h("nav", { "aria-label": "Views" }, ...links),
    h("div", { class: "session" }, canEdit && h("label", { class: "switch" }, editing, "Editing"), ...user),
  );
  if (hadFocus) top.querySelector<HTMLElement>("[aria-current]")!.focus();
}

function drawBanner(): void {
  const text =
    cluster.isConnected === false
      ? `No connection to ${location.host}. Trying again…`
      : cluster.hasLeader === false
        ? "The cluster has no leader: nothing can be written until a majority of the members works. What you see is what one member has stored. It may be old."
        : areReadsLocal()
          ? "This member does not reach the leader. What you see is what it has stored. It may be old."
          : "";
  const isBack = text === "" && !banner.hidden;
  banner.hidden = text === "";
  if (banner.textContent !== text) banner.textContent = text;
  if (isBack && hasFailed) void show(true);
}

document.querySelector(".skip")!.addEventListener("click", (event) => {
  event.preventDefault(); // its address would be that of the first view
  main.focus();
});
addEventListener("hashchange", () => void show());
events.addEventListener("over", () => {
  hasUsers = undefined;
  isOver = true;
  void show(true);
});
cluster.addEventListener("change", drawBanner);
// Whether there is a leader decides how the first view is read.
void cluster.look().then(() => show());
