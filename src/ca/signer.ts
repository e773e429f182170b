// Issues and renews certificates with one CA, and verifies each of them before it is returned. A certificate
// that members would reject therefore never reaches a file.

import { X509Certificate } from "node:crypto";
import { type Holder, type Identity, loadIssuing } from "#certificates";
import { chainFrom, expiryOf, isRoot, isSignedBy, pemOf } from "./chains.js";
import { failure, type Issued } from "./files.js";
import { holderOf, missingHost, verificationFailure } from "./verification.js";

export const DAY_MS = 86_400_000;

export interface SignerParts {
  /** The CA's certificate, followed by those of its issuers that are in the same file. */
  readonly chain: readonly X509Certificate[];
  readonly key: string;
  /** The CAs that members and clients trust. */
  readonly trusted: readonly X509Certificate[];
  /** The files of `chain` and `trusted`, for messages. */
  readonly path: string;
  readonly trustedPath: string;
  readonly warn: (message: string) => void;
}

export class Signer {
  /** When the CA or one of its issuers expires. Nothing that it signs is valid for longer. */
  readonly expiresAt: number;
  private readonly identity: Identity;
  private readonly intermediates: readonly X509Certificate[];

  constructor(private readonly parts: SignerParts) {
    const { chain, key, trusted } = parts;
    this.identity = { cert: chain[0].toString(), key };
    this.intermediates = chain.filter((one) => !isRoot(one));
    this.expiresAt = Math.min(...chainFrom(chain[0], [...chain, ...trusted]).map(expiryOf));
  }

  /**
   * Creates a key and a certificate.
   * @param file the name of the certificate's file, for messages
   * @param optionalHosts are added to the holder's hosts as far as the CA's name constraints permit
   * @throws ExitError if the certificate would be rejected
   */
  async issue(
    file: string,
    holder: Holder,
    days: number,
    optionalHosts: readonly string[] = [],
  ): Promise<Issued> {
    const notAfter = this.notAfter(file, days);
    const { issue } = await this.issuing();
    const issueFor = (hosts: readonly string[]) => issue(this.identity, { ...holder, hosts }, notAfter);
    let hosts = [...new Set([...holder.hosts, ...optionalHosts])];
    let identity = await issueFor(hosts);
    let rejection = await this.rejectionOf(identity);
    if (rejection !== undefined) {
      const forbidden = await this.forbiddenHosts(hosts, issueFor);
      const required = forbidden.filter((host) => holder.hosts.includes(host));
      if (required.length > 0)
        throw this.rejected(file, `the CA's name constraints do not permit ${required.join(", ")}`);
      if (forbidden.length === 0) throw this.rejected(file, rejection);
      hosts = hosts.filter((host) => !forbidden.includes(host));
      identity = await issueFor(hosts);
      rejection = await this.rejectionOf(identity);
      if (rejection !== undefined) throw this.rejected(file, rejection);
      this.parts.warn(`${file} omits ${forbidden.join(", ")}, which the CA's name constraints do not permit`);
    }
    return { ...this.checked(file, identity.cert, hosts), key: identity.key };
  }

  /** Signs a certificate again, with the same subject, extensions and public key.
   *  @throws ExitError if the renewed certificate would be rejected */
  async renew(file: string, old: X509Certificate, days: number): Promise<Issued> {
    const notAfter = this.notAfter(file, days);
    const { renew, renewWithNewKey } = await this.issuing();
    // A handshake needs the private key, which may exist only on the member's machine.
    const rejection = await this.rejectionOf(await renewWithNewKey(this.identity, old.toString(), notAfter));
    if (rejection !== undefined) throw this.rejected(file, rejection);
    const issued = this.checked(
      file,
      await renew(this.identity, old.toString(), notAfter),
      holderOf(old).hosts,
    );
    if (!issued.certificate.publicKey.equals(old.publicKey))
      throw this.rejected(file, "its public key differs from that of the old certificate");
    return issued;
  }

  /** @throws ExitError if the CA's key is of a type that cannot sign here */
  private async issuing(): ReturnType<typeof loadIssuing> {
    const issuing = await loadIssuing();
    const problem = issuing.signingProblem(this.identity.key);
    if (problem === undefined) return issuing;
    throw failure(
      `cannot sign with the CA in ${this.parts.path}: ${problem}. No file was changed. Use an intermediate CA with such a key`,
    );
  }

  private notAfter(file: string, days: number): Date {
    const wanted = Date.now() + days * DAY_MS;
    if (wanted - this.expiresAt >= DAY_MS) {
      const date = new Date(this.expiresAt).toISOString().slice(0, 10);
      this.parts.warn(
        `${file} is valid only until ${date}, not for ${days} days, because its CA expires then; start a CA rotation with "etcdctl certificates authority --next"`,
      );
    }
    return new Date(Math.min(wanted, this.expiresAt));
  }

  /** Verification stops at the first trusted CA. Clients that trust only the root also apply the constraints
   *  of the CAs above that one, so the certificate is verified against the top of its chain as well. */
  private async rejectionOf({ cert, key }: Identity): Promise<string | undefined> {
    const { chain, trusted } = this.parts;
    const identity = { cert: cert + pemOf(this.intermediates), key };
    const rejection = await verificationFailure(identity, pemOf(trusted));
    if (rejection !== undefined || chain.length === 1) return rejection;
    return verificationFailure(identity, pemOf(chain.slice(-1)));
  }

  /** Finds the hosts that violate a name constraint, by verifying a certificate for each one alone. */
  private async forbiddenHosts(
    hosts: readonly string[],
    issueFor: (hosts: readonly string[]) => Promise<Identity>,
  ): Promise<string[]> {
    const rejections = await Promise.all(hosts.map(async (host) => this.rejectionOf(await issueFor([host]))));
    return hosts.filter((_, i) => rejections[i]?.includes("subtree violation"));
  }

  private checked(file: string, cert: string, hosts: readonly string[]): Issued {
    const certificate = new X509Certificate(cert);
    if (!isSignedBy(certificate, this.parts.chain[0]))
      throw this.rejected(file, "its signature is not valid");
    const missing = missingHost(certificate, hosts);
    if (missing !== undefined) throw this.rejected(file, `it is not valid for ${missing}`);
    return { certificate, intermediates: this.intermediates };
  }

  private rejected(file: string, why: string): Error {
    const { path, trustedPath } = this.parts;
    return failure(
      `the new ${file} would be rejected: ${why}. No file was changed. Check that the CA in ${path} may sign this certificate, and that ${trustedPath} contains that CA or its root`,
    );
  }
}
