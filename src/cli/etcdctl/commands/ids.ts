// Parses the lease ids and member ids that etcdctl commands take as arguments. Both are hexadecimal 64-bit
// numbers, signed for leases and unsigned for members, and the error messages are etcd's.

import { badArgs } from "#base";
import { parsed, parseInt64, parseUint } from "../../flags/index.js";

export const hexUint = (text: string): bigint => parseUint(text, 16);
const hexInt = (text: string): bigint => parseInt64(text, 16);

/** Parses a lease id. `what` is the start of the error message. */
export function parseLeaseId(text: string, what = "bad lease ID arg"): bigint {
  return parsed(text, hexInt, (reason) => badArgs(`${what} (${reason}), expecting ID in Hex`));
}

export function parseMemberId(text: string): bigint {
  return parsed(text, hexUint, (reason) => badArgs(`bad member ID arg (${reason}), expecting ID in Hex`));
}
