// `etcdctl user add`, `delete`, `get`, `list`, `passwd`, `grant-role` and `revoke-role`, which manage the
// users of RBAC. None of them has a timeout, because the time to hash a password depends on the server's
// bcrypt cost.

import { badArgs } from "#base";
import { rpcpb } from "#proto";
import { type Flag, flag } from "../../flags/index.js";
import type { Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import { askPassword, passwordIn } from "../password.js";
import { change, permissionsOf } from "./role.js";

const METHOD = rpcpb.Auth.method;

const INTERACTIVE: Flag = flag(
  "interactive",
  true,
  "ask for the password twice; if false, read it from standard input",
);

export const USER: CtlCommand = {
  args: "<subcommand>",
  children: [
    {
      name: "add",
      args: "<user name or user:password> [options]",
      short: "Creates a user, who has no roles yet",
      flags: [
        INTERACTIVE,
        flag("new-user-password", "", "use this password instead of asking for one"),
        flag(
          "no-password",
          false,
          "allow no password login, so that only a certificate's common name identifies the user",
        ),
      ],
      run: add,
    },
    { name: "delete", args: "<user name>", short: "Removes a user", run: remove },
    {
      name: "get",
      args: "<user name> [options]",
      short: "Shows a user's roles",
      flags: [flag("detail", false, "also list the permissions of each role")],
      run: get,
    },
    { name: "list", short: "Shows the names of all users", run: list },
    {
      name: "passwd",
      args: "<user name> [options]",
      short: "Sets a new password for a user",
      flags: [INTERACTIVE],
      run: changePassword,
    },
    {
      name: "grant-role",
      args: "<user name> <role name>",
      short: "Gives a user the permissions of a role",
      run: grantRole,
    },
    {
      name: "revoke-role",
      args: "<user name> <role name>",
      short: "Takes a role away from a user",
      run: revokeRole,
    },
  ],
};

async function add(context: Context): Promise<Output> {
  context.exactly(1, "user add command requires user name as its argument");
  const { name, password } = await newUser(context);
  const options = { noPassword: context.flags.bool("no-password") };
  return change(context, METHOD.userAdd, { name, password, options }, `User ${name} created\n`);
}

async function newUser(context: Context): Promise<{ name: string; password: string }> {
  const [name] = context.args;
  if (context.flags.bool("no-password")) return { name, password: "" };
  const given = context.flags.text("new-user-password");
  if (given !== "") return { name, password: given };
  const colon = name.indexOf(":");
  if (colon < 0) return { name, password: await readPassword(context, name) };
  if (colon === 0) throw badArgs("empty user name is not allowed");
  return { name: name.slice(0, colon), password: name.slice(colon + 1) };
}

async function readPassword(context: Context, name: string): Promise<string> {
  if (!context.flags.bool("interactive")) return passwordIn(await context.host.stdin.lineOrRest());
  const password = await askPassword(context.host, `Password of ${name}: `);
  if (password === "") throw badArgs("empty password");
  const again = await askPassword(context.host, `Type password of ${name} again for confirmation: `);
  if (again !== password) throw badArgs("given passwords are different");
  return password;
}

async function remove(context: Context): Promise<Output> {
  const name = context.only("user delete command requires user name as its argument");
  return change(context, METHOD.userDelete, { name }, `User ${name} deleted\n`);
}

async function get(context: Context): Promise<Output | undefined> {
  const name = context.only("user get command requires user name as its argument");
  const client = await context.client();
  const message = await client.call(METHOD.userGet, { name });
  if (!context.flags.bool("detail")) {
    const text = `User: ${name}\nRoles:${message.roles.map((role) => ` ${role}`).join("")}\n`;
    return { kind: "custom", schema: METHOD.userGet.output, message, text };
  }
  context.streams.out(`User: ${name}\n`);
  for (const role of message.roles) {
    context.streams.out("\n");
    await context.print(await permissionsOf(client, role));
  }
  return undefined;
}

async function list(context: Context): Promise<Output> {
  context.exactly(0, "user list command requires no arguments");
  const message = await (await context.client()).call(METHOD.userList, {});
  const text = message.users.map((user) => `${user}\n`).join("");
  return { kind: "custom", schema: METHOD.userList.output, message, text };
}

async function changePassword(context: Context): Promise<Output> {
  const name = context.only("user passwd command requires user name as its argument");
  const password = await readPassword(context, name);
  // An empty password, for example from an empty file, would lock the user out.
  if (password === "") throw badArgs("empty password");
  return change(context, METHOD.userChangePassword, { name, password }, "Password updated\n");
}

async function grantRole(context: Context): Promise<Output> {
  const rejection = "user grant command requires user name and role name as its argument";
  const [user, role] = context.exactly(2, rejection);
  return change(context, METHOD.userGrantRole, { user, role }, `Role ${role} is granted to user ${user}\n`);
}

async function revokeRole(context: Context): Promise<Output> {
  const [name, role] = context.exactly(
    2,
    "user revoke-role requires user name and role name as its argument",
  );
  const text = `Role ${role} is revoked from user ${name}\n`;
  return change(context, METHOD.userRevokeRole, { name, role }, text);
}
