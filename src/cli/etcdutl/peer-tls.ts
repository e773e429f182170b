// The certificates with which `etcdutl recover` and `snapshot restore` ask the other members.

import { badArgs } from "#base";
import { readPem } from "#certificates";
import { type DialOptions, TlsRules } from "#rpc";
import { type Context, PEER_TLS_FLAGS } from "./context.js";
import type { MemberSettings } from "./member-settings.js";

export interface PeerFiles {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

export function peerFilesOf({ flags }: Context): PeerFiles {
  const [ca, cert, key] = PEER_TLS_FLAGS.map(({ name }) => flags.text(name));
  if ((cert === "") !== (key === "")) throw badArgs("--cert and --key must be given together");
  return { ca, cert, key };
}

/** @param given the files from the command line, which win over the settings */
export function peerTlsOf(settings: MemberSettings | undefined, given: PeerFiles = {}): DialOptions {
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
