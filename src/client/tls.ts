// Converts the client's TLS options to the options of node:tls. It validates the certificates, caches the
// parsed secure context until they change, and checks the server's name as etcd's Go client does.

import { isIP } from "node:net";
import { createSecureContext, type SecureContext } from "node:tls";
import { errorText, pemFault } from "#base";
import { authoritiesIn, type DialOptions, serverNameFault, trustOptions } from "#rpc";
import type { Pem, Target, TlsOptions } from "./transport.js";

/** The trusted CAs and the client's own certificate. */
type Trust = Pick<DialOptions, "secureContext" | "authorities">;

interface Known {
  readonly trust: Trust;
  /** The PEM contents that `trust` was built from, to detect rotated certificates. */
  readonly texts: string;
  readonly hasIdentity: boolean;
}

/**
 * The latest secure context for each options object, so that certificates are not parsed for every
 * connection.
 */
const TRUST = new WeakMap<TlsOptions, Known>();
const NO_OPTIONS: TlsOptions = {};

/**
 * Returns the TLS options for a connection to `target`. The server's certificate must be valid for
 * `serverName` if that is set, and otherwise for a name of the target.
 */
export function connectionOptions(target: Target, options: TlsOptions = NO_OPTIONS): DialOptions {
  const names = options.serverName === undefined ? namesOf(target) : [options.serverName];
  const [name] = names;
  return {
    ...trustOf(options),
    rejectUnauthorized: options.insecureSkipVerify !== true,
    // Node would check the certificate against the SNI name, which cannot be an IP address.
    checkServerIdentity: (_host, certificate) => {
      const faults = names.map((one) => serverNameFault(one, certificate));
      return faults.includes(undefined) ? undefined : faults[0];
    },
    ...(isIP(name) === 0 ? { servername: name } : {}),
  };
}

/**
 * A Unix socket is accepted as "localhost" or, as in etcd's Go client, under its file name up to any colon.
 */
function namesOf(target: Target): string[] {
  if (target.kind === "tcp") return [target.host];
  return ["localhost", target.path.replace(/.*\//s, "").replace(/:.*/s, "")];
}

/** @throws Error if a certificate or key cannot be parsed, or the two do not match */
export function trustOf(options: TlsOptions): Trust {
  const { passphrase, minVersion, maxVersion, ciphers } = options;
  const given = options.certificates?.();
  // A promise has none of the three properties, so it would be mistaken for an absence of certificates.
  if (given instanceof Promise)
    throw new TypeError("tls: `certificates` must return { ca, cert, key }, not a promise");
  const { ca, cert, key } = given ?? options;
  const texts = [ca, cert, key].map(pemOf).join();
  const known = TRUST.get(options);
  if (known?.texts === texts) return known.trust;
  if ((cert === undefined) !== (key === undefined)) throw new Error("tls: `cert` and `key` go together");
  for (const [name, pem] of Object.entries({ ca, cert, key })) checkPem(name, pem);
  let secureContext: SecureContext;
  try {
    secureContext = createSecureContext({
      ...trustOptions(pemOf(ca)),
      cert: pemOf(cert),
      key: pemOf(key),
      passphrase,
      minVersion,
      maxVersion,
      ciphers,
    });
  } catch (error) {
    const reason = errorText(error);
    throw new Error(`tls: the certificates or the key cannot be used: ${reason}`, { cause: error });
  }
  const pems = ca === undefined ? [] : [ca].flat();
  const authorities = () => pems.flatMap((pem) => authoritiesIn(Buffer.from(pem)));
  const trust = { secureContext, authorities: ca === undefined ? undefined : authorities };
  TRUST.set(options, { texts, trust, hasIdentity: cert !== undefined });
  return trust;
}

/** Whether the latest connection with these options had a client certificate to present. */
export function hasIdentity(options: TlsOptions = NO_OPTIONS): boolean {
  return TRUST.get(options)?.hasIdentity === true;
}

/** Node silently ignores a CA that is not PEM, such as a file name, so it is rejected here. */
function checkPem(name: string, pem: Pem | undefined): void {
  for (const one of pem === undefined ? [] : [pem].flat()) {
    const fault = pemFault(Buffer.from(one));
    if (fault !== undefined)
      throw new Error(
        `tls: \`${name}\` must be the content of a PEM file, not its name or anything else: ${fault}`,
      );
  }
}

function pemOf(pem: Pem | undefined): string | Buffer | (string | Buffer)[] | undefined {
  if (pem === undefined || typeof pem === "string") return pem;
  return pem instanceof Uint8Array ? Buffer.from(pem) : pem.map((one) => pemOf(one) as string | Buffer);
}
