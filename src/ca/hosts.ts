// Turns the arguments of `certificates member` into subject alternative names. An argument may be an IP
// address, a host name, or one of the member's URLs.

import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { badArgs } from "#base";
import { canonicalAddress } from "#rpc";

/** Added to a member's certificates, for clients on the same machine. */
export const LOOPBACK_HOSTS: readonly string[] = ["localhost", "127.0.0.1", "::1"];
const HOST_NAME = /^(\*\.)?[\w-]+(\.[\w-]+)*$/;

/** @throws ExitError that names the address that cannot be used */
export function hostsOf(addresses: readonly string[]): string[] {
  const given = addresses.flatMap((text) => text.split(/[\s,]+/)).filter((text) => text !== "");
  return [...new Set(given.map(hostOf))];
}

function hostOf(text: string): string {
  const [, host] = /^(?:\w+:\/\/)?(\[[^\]]*\]|[^:/]+|[\da-f:.]+)(?::\d*)?\/?$/i.exec(text) ?? [];
  const address = host?.replace(/^\[|\]$/g, "") ?? "";
  if (/^[0.:]+$/.test(address))
    throw badArgs(`${text} is a listen address, not an address that others can connect to`);
  if (isIP(address) !== 0) return canonicalAddress(address);
  const name = domainToASCII(address).replace(/\.$/, "");
  if (HOST_NAME.test(name) && !/^[\d.]+$/.test(name)) return name;
  throw badArgs(`${JSON.stringify(text)} is neither an IP address nor a host name`);
}
