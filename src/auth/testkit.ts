// Test helpers that parse accesses and requests from text, and format the auth state as text.

import { printable, utf8 } from "#base";
import { Compare, DeleteRangeRequest, PutRequest, RangeRequest, type RequestOp, TxnRequest } from "#proto";
import { Access } from "./access.js";
import type { Auth } from "./auth.js";
import type { Permission, Role, User } from "./record.js";

/** Parses `a` as a key, `a..b` as a range, and `a..` as all keys from `a` on. `\xNN` escapes a byte. */
export function parseRange(text: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  const [key, end] = text.split("..");
  return { key: parseBytes(key), rangeEnd: end === "" ? Uint8Array.of(0) : parseBytes(end ?? "") };
}

/** Parses a read such as `r:a..b` or a write such as `w:a`. */
export function parseAccess(text: string): Access {
  const { key, rangeEnd } = parseRange(text.slice(2));
  return new Access(key, rangeEnd, text.startsWith("w:"));
}

export function accessText({ key, rangeEnd, write }: Access): string {
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  const end = rangeEnd.length === 0 ? "" : `..${isOpen ? "" : printable(rangeEnd)}`;
  return `${write ? "w" : "r"}:${printable(key)}${end}`;
}

function parseBytes(text: string): Uint8Array {
  const parts = text.split(/\\x([0-9a-f]{2})/);
  return Buffer.concat(parts.map((part, i) => (i % 2 === 1 ? Buffer.from(part, "hex") : utf8(part))));
}

/**
 * Parses a request from indented lines. The first line gives its type, and the lines below a `txn` begin with
 * `if`, `then` or `else`:
 *
 *     txn
 *       if a..b
 *       then put k prev lease=5
 *       else txn
 *         then delete d.. prev
 */
export function parseRequest(lines: string[]): RequestOp {
  const [first, ...rest] = lines;
  const [kind, range, ...options] = first.trim().split(" ");
  if (kind === "txn") return parseTxn(rest);
  const request = { range: RangeRequest, put: PutRequest, delete: DeleteRangeRequest }[kind];
  if (request === undefined) return undefined;
  const prevKv = options.includes("prev");
  const lease = BigInt(/lease=(\d+)/.exec(first)?.[1] ?? 0);
  return Object.assign(new request(), parseRange(range), kind === "put" ? { prevKv, lease } : { prevKv });
}

function parseTxn(lines: string[]): TxnRequest {
  const txn = new TxnRequest();
  const depth = lines[0]?.search(/\S/) ?? 0;
  for (let at = 0; at < lines.length;) {
    const own = [lines[at++]];
    while (at < lines.length && lines[at].search(/\S/) > depth) own.push(lines[at++]);
    const [, branch, text] = /^\s*(if|then|else) (.*)$/.exec(own[0]) ?? [];
    if (branch === "if") txn.compare.push(Object.assign(new Compare(), parseRange(text)));
    else (branch === "then" ? txn.success : txn.failure).push(parseRequest([text, ...own.slice(1)]));
  }
  return txn;
}

/** Formats the state with one line per user, followed by one line per role. */
export function describeAuth(auth: Auth): string {
  let text = `${auth.enabled ? "enabled" : "disabled"} revision=${auth.revision}`;
  for (const name of auth.users.names()) text += `\nuser ${describeUser(auth.users.get(name)!)}`;
  for (const name of auth.roles.names()) text += `\nrole ${describeRole(auth.roles.get(name)!)}`;
  return text;
}

const TYPE_NAMES = ["read", "write", "readwrite"];

function describeUser(user: User): string {
  const roles = user.roles.length === 0 ? "" : ` roles=${user.roles.map(describeName).join(",")}`;
  return `${describeName(user.name)}${user.noPassword ? " no-password" : ""}${roles}`;
}

function describeRole(role: Role): string {
  return [describeName(role.name), ...role.permissions.map(describePermission)].join(" ");
}

function describePermission({ type, key, rangeEnd }: Permission): string {
  const end = rangeEnd.length === 0 ? "" : `..${printable(rangeEnd)}`;
  return `${TYPE_NAMES[type] ?? type}:${printable(key)}${end}`;
}

function describeName(name: string): string {
  return printable(utf8(name));
}
