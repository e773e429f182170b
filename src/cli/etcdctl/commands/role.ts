// `etcdctl role add`, `delete`, `get`, `list`, `grant-permission` and `revoke-permission`, which manage the
// roles of RBAC. A role has read or write permissions on key ranges, and user.ts grants roles to users.

import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import {
  badArgs,
  EMPTY_BYTES,
  FIRST_KEY,
  OPEN_END,
  quoteBytes,
  quoteText,
  rawBytes,
  utf8,
  utf8Text,
} from "#base";
import { type Client, prefixEnd, type UnaryMethod } from "#client";
import { authpb, rpcpb } from "#proto";
import { flag } from "../../flags/index.js";
import { field, type Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";

const METHOD = rpcpb.Auth.method;
const TYPE = authpb.Permission_Type;

const RANGE_FLAGS: CtlCommand["flags"] = [
  flag("prefix", false, "the permission covers every key that starts with <key>"),
  flag("from-key", false, "the permission covers <key> and every key after it in byte order"),
];

export const ROLE: CtlCommand = {
  args: "<subcommand>",
  children: [
    { name: "add", args: "<role name>", short: "Creates a role, which has no permissions yet", run: add },
    {
      name: "delete",
      args: "<role name>",
      short: "Removes a role, and takes it away from its users",
      run: remove,
    },
    { name: "get", args: "<role name>", short: "Shows a role's permissions", run: get },
    { name: "list", short: "Shows the names of all roles", run: list },
    {
      name: "grant-permission",
      args: "[options] <role name> <permission type> <key> [endkey]",
      short: "Gives a role read, write or readwrite permission on a key or a range",
      flags: RANGE_FLAGS,
      run: grantPermission,
    },
    {
      name: "revoke-permission",
      args: "<role name> <key> [endkey]",
      short: "Takes the permission on a key or a range away from a role",
      flags: RANGE_FLAGS,
      run: revokePermission,
    },
  ],
};

/**
 * Calls a method that changes users or roles.
 * @param text the output in the simple format
 */
export async function change<I extends DescMessage, O extends DescMessage>(
  context: Context,
  method: UnaryMethod<I, O>,
  fields: MessageInitShape<I>,
  text: string,
): Promise<Output> {
  const message = await (await context.client()).call(method, fields);
  return { kind: "custom", schema: method.output, message, text, fields: [] };
}

async function add(context: Context): Promise<Output> {
  const name = context.only("role add command requires role name as its argument");
  return change(context, METHOD.roleAdd, { name }, `Role ${name} created\n`);
}

async function remove(context: Context): Promise<Output> {
  const role = context.only("role delete command requires role name as its argument");
  return change(context, METHOD.roleDelete, { role }, `Role ${role} deleted\n`);
}

async function get(context: Context): Promise<Output> {
  const role = context.only("role get command requires role name as its argument");
  return permissionsOf(await context.client(), role);
}

export async function permissionsOf(client: Client, role: string): Promise<Output> {
  const message = await client.call(METHOD.roleGet, { role });
  const fields = message.perm.flatMap(({ permType, key, rangeEnd }) => [
    // The extra space matches etcd's output.
    field("PermType", ` ${TYPE[permType]}`),
    field("Key", quoteBytes(key)),
    field("RangeEnd", quoteBytes(rangeEnd)),
  ]);
  const text = roleText(role, message.perm);
  return { kind: "custom", schema: METHOD.roleGet.output, message, text, fields };
}

function roleText(role: string, permissions: readonly authpb.Permission[]): Uint8Array {
  // The role root has all permissions although its list is empty.
  const isRoot = role === "root" && permissions.length === 0;
  const ranges = (type: number): Uint8Array[] =>
    isRoot
      ? [utf8("\t[, <open ended>\n")]
      : permissions
          .filter(({ permType }) => permType === type || permType === TYPE.READWRITE)
          .map(({ key, rangeEnd }) => rangeText(key, rangeEnd));
  return Buffer.concat([
    utf8(`Role ${role}\nKV Read:\n`),
    ...ranges(TYPE.READ),
    utf8("KV Write:\n"),
    ...ranges(TYPE.WRITE),
  ]);
}

/** Formats one line as bytes, because keys may be binary. */
function rangeText(key: Uint8Array, end: Uint8Array): Uint8Array {
  if (end.length === 0) return Buffer.concat([utf8("\t"), key, utf8("\n")]);
  const isOpen = Buffer.compare(end, OPEN_END) === 0;
  const tail = isOpen ? [utf8(", <open ended>")] : [utf8(", "), end, utf8(")")];
  const isPrefix = key.length > 0 && Buffer.compare(prefixEnd(key), end) === 0;
  const note = isPrefix ? [utf8(" (prefix "), key, utf8(")")] : [];
  return Buffer.concat([utf8("\t["), key, ...tail, ...note, utf8("\n")]);
}

async function list(context: Context): Promise<Output> {
  context.exactly(0, "role list command requires no arguments");
  const message = await (await context.client()).call(METHOD.roleList, {});
  const text = message.roles.map((role) => `${role}\n`).join("");
  const fields = [`"Roles" :${message.roles.map((role) => ` ${quoteText(role)}`).join("")}`];
  return { kind: "custom", schema: METHOD.roleList.output, message, text, fields };
}

async function grantPermission(context: Context): Promise<Output> {
  if (context.args.length < 3) {
    throw badArgs("role grant command requires role name, permission type, and key [endkey] as its argument");
  }
  const [name, type, ...range] = context.args;
  const permType = { READ: TYPE.READ, WRITE: TYPE.WRITE, READWRITE: TYPE.READWRITE }[type.toUpperCase()];
  if (permType === undefined) throw badArgs(`invalid permission type: ${type}`);
  const perm = { permType, ...permissionRange(context, range) };
  return change(context, METHOD.roleGrantPermission, { name, perm }, `Role ${name} updated\n`);
}

async function revokePermission(context: Context): Promise<Output> {
  if (context.args.length < 2) {
    throw badArgs("role revoke-permission command requires role name and key [endkey] as its argument");
  }
  const [role, ...range] = context.args;
  const { key, rangeEnd } = permissionRange(context, range);
  const text = revokedText(role, context.args[1], rangeEnd);
  return change(context, METHOD.roleRevokePermission, { role, key, rangeEnd }, text);
}

function revokedText(role: string, key: string, end: Uint8Array): string {
  if (end.length === 0) return `Permission of key ${key} is revoked from role ${role}\n`;
  const tail = Buffer.compare(end, OPEN_END) === 0 ? "<open ended>" : `${utf8Text(end)})`;
  return `Permission of range [${key}, ${tail} is revoked from role ${role}\n`;
}

/** Returns the range that the arguments `<key> [endkey]` and the flags select. */
function permissionRange({ flags }: Context, args: string[]): { key: Uint8Array; rangeEnd: Uint8Array } {
  const [prefix, fromKey] = [flags.bool("prefix"), flags.bool("from-key")];
  const key = rawBytes(args[0]);
  if (prefix && fromKey && (key.length === 0 || args.length === 1)) {
    throw badArgs("--from-key and --prefix flags are mutually exclusive");
  }
  if (key.length === 0) return { key: FIRST_KEY, rangeEnd: prefix || fromKey ? OPEN_END : EMPTY_BYTES };
  if (args.length === 1) return { key, rangeEnd: prefix ? prefixEnd(key) : fromKey ? OPEN_END : EMPTY_BYTES };
  if (prefix) throw badArgs("unexpected endkey argument with --prefix flag");
  if (fromKey) throw badArgs("unexpected endkey argument with --from-key flag");
  return { key, rangeEnd: rawBytes(args[1]) };
}
