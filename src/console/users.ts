// The Users view of the web console: users with their roles, and roles with their permissions. A user without
// the root role sees only their own.

import { type Permission, permissionsOf, rangeOf, rolesOf } from "./access.js";
import { ApiError, call, change, session } from "./api.js";
import { bytesOf, prefixed, rangeFields } from "./bytes.js";
import { type Child, fill, form, h, sureButton } from "./dom.js";
import { historyLink, isPrefix, nameOfRange } from "./names.js";

interface User {
  readonly name: string;
  readonly roles: readonly string[];
}

interface Role {
  readonly name: string;
  readonly permissions: readonly Permission[];
}

/** Sends a change to the cluster, and redraws the view. */
type Act = (method: string, request: object) => Promise<void>;

const ACCESS = { READ: "read", WRITE: "write", READWRITE: "read and write" } as const;
const NEW_PASSWORD = { type: "password", required: true, autocomplete: "new-password" };

export async function usersView(root: HTMLElement, signal: AbortSignal): Promise<undefined> {
  const draw = async (): Promise<void> => {
    const { users, roles } = await load(signal);
    const act: Act = async (method, request) => {
      await change(method, request);
      await draw();
    };
    const isOn = (await call<{ enabled?: boolean }>("auth/status", {}, signal)).enabled === true;
    const off =
      "Authentication is disabled, so every client has full access. To enable it, add the user root with the root role, then run etcdctl auth enable.";
    fill(
      root,
      !isOn && h("p", { class: "notice" }, off),
      h("h1", {}, "Users"),
      users.length === 0 && h("p", { class: "quiet" }, "There are no users."),
      ...users.map((user) => userCard(user, roles, act)),
      line(
        "Add user",
        ({ name, password }) => act("auth/user/add", { name, password }),
        input("name", "Name of the new user", "new user", { required: true }),
        input("password", "Password", "password", NEW_PASSWORD),
      ),
      h("h1", {}, "Roles"),
      roles.length === 0 && h("p", { class: "quiet" }, "There are no roles."),
      ...roles.map((role) => roleCard(role, act)),
      line(
        "Add role",
        ({ name }) => act("auth/role/add", { name }),
        input("name", "Name of the new role", "new role", { required: true }),
      ),
    );
  };
  await draw();
}

/** Loads all users and roles or, if that is denied, only the signed-in user's. */
async function load(signal: AbortSignal): Promise<{ users: User[]; roles: Role[] }> {
  type Names = { readonly users?: readonly string[]; readonly roles?: readonly string[] };
  let names: Names;
  let roleNames: readonly string[] | undefined;
  try {
    names = await call<Names>("auth/user/list", {}, signal);
    roleNames = (await call<Names>("auth/role/list", {}, signal)).roles ?? [];
  } catch (error) {
    if (!(error instanceof ApiError) || !error.isDenied || session === undefined) throw error;
    names = { users: [session.user] };
  }
  const users = await Promise.all(
    (names.users ?? []).map(async (name) => ({ name, roles: await rolesOf(name, signal) })),
  );
  const roles = await Promise.all(
    (roleNames ?? users[0].roles).map(async (name) => ({
      name,
      permissions: await permissionsOf(name, signal),
    })),
  );
  return { users, roles };
}

function userCard({ name, roles }: User, all: readonly Role[], act: Act): HTMLElement {
  const granted = roles.map((role) => {
    const revoke = (): Promise<void> => act("auth/user/revoke", { name, role });
    return h("li", {}, role, sureButton("Revoke", "Really revoke", revoke));
  });
  const others = all.filter((role) => !roles.includes(role.name));
  // An option without an explicit value would submit its text with the whitespace collapsed.
  const options = others.map((role) => h("option", { value: role.name }, role.name));
  return card(
    name,
    () => act("auth/user/delete", { name }),
    granted.length > 0 ? granted : [h("li", { class: "quiet" }, "no role")],
    options.length > 0 &&
      line(
        "Grant role",
        ({ role }) => act("auth/user/grant", { user: name, role }),
        h("select", { name: "role", "aria-label": `Role for ${name}` }, ...options),
      ),
    line(
      "Change password",
      ({ password }) => act("auth/user/changepw", { name, password }),
      input("password", `New password of ${name}`, "new password", NEW_PASSWORD),
    ),
  );
}

function roleCard({ name, permissions }: Role, act: Act): HTMLElement {
  const allows = permissions.map((permission) => {
    const { key = "", range_end = "", permType = "READ" } = permission;
    const revoke = (): Promise<void> => act("auth/role/revoke", { role: name, key, range_end });
    const range = rangeOf(permission);
    const keys = h(
      "span",
      {},
      h("code", {}, nameOfRange(range)),
      " ",
      isPrefix(range) && historyLink(range.start),
    );
    return h("li", {}, `${ACCESS[permType]} `, keys, sureButton("Revoke", "Really revoke", revoke));
  });
  const isRoot = name === "root";
  const nothing = h("li", { class: isRoot ? undefined : "quiet" }, isRoot ? "everything" : "allows nothing");
  const choices = Object.entries(ACCESS).map(([value, text]) => h("option", { value }, text));
  return card(
    name,
    () => act("auth/role/delete", { role: name }),
    isRoot || allows.length === 0 ? [nothing] : allows,
    !isRoot &&
      line(
        "Grant permission",
        ({ access, prefix }) => {
          const perm = { permType: access, ...rangeFields(prefixed(bytesOf(prefix))) };
          return act("auth/role/grant", { name, perm });
        },
        h("select", { name: "access", "aria-label": `Permission for ${name}` }, ...choices),
        input("prefix", "Key prefix", "key prefix, or all keys", { spellcheck: false }),
      ),
  );
}

/** The card of a user or role: what it has been granted, and forms for granting more. */
function card(
  name: string,
  remove: () => Promise<void>,
  grants: readonly HTMLElement[],
  ...forms: readonly Child[]
): HTMLElement {
  const title = h("h2", {}, name, sureButton("Delete", `Really delete ${name}`, remove));
  return h("article", { class: "card" }, title, h("ul", { class: "grants" }, ...grants), ...forms);
}

/** A form on one line. @param text the label of its button */
function line(text: string, work: Parameters<typeof form>[1], ...fields: readonly HTMLElement[]) {
  return form({ class: "line edits" }, work, ...fields, h("button", {}, text));
}

function input(name: string, label: string, placeholder: string, more: object): HTMLElement {
  return h("input", { name, "aria-label": label, placeholder, ...more });
}
