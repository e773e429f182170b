// The certificates with which `etcdutl recover` and `snapshot restore` ask the other members.

import { readPem } from "#certificates";
import { type DialOptions, TlsRules } from "#rpc";
import type { MemberSettings } from "./member-settings.js";

/** @param given the files from the command line, which win over the settings */
export function peerTlsOf(
  settings: MemberSettings | undefined,
  given: { readonly ca?: string; readonly cert?: string; readonly key?: string } = {},
): DialOptions {
  const tls = settings?.config.peerTls;
  // Such members neither verify certificates nor have any that could be verified.
  if (tls?.autoTls && tls.certFile === "" && !given.ca && !given.cert)
    return new TlsRules({ selfSigned: true }).clientOptions;
  const read = (file: string | undefined, setting: string, value = ""): Buffer | undefined => {
    const path = file || settings?.path(value, setting);
    return path ? readPem(path, undefined) : undefined;
  };
  return new TlsRules({
    ca: read(given.ca, "peer-trusted-ca-file", tls?.trustedCaFile),
    cert: read(given.cert, "peer-cert-file", tls?.clientCertFile || tls?.certFile),
    key: read(given.key, "peer-key-file", tls?.clientKeyFile || tls?.keyFile),
  }).clientOptions;
}
