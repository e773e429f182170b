// Reads the directory in which `etcdctl certificates` keeps CAs, certificates and keys, and computes how an
// existing file changes when it gets a new certificate or key. Nothing here writes: the new contents are
// returned, and write-files.ts writes them.

import type { X509Certificate } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ExitCode, ExitError, errorText } from "#base";
import { chainFrom, isAmong, isRoot, pemOf } from "./chains.js";
import { isPrivateKey, PemFile } from "./pem-file.js";
import type { NewFile } from "./write-files.js";

/** A certificate that was just signed. */
export interface Issued {
  readonly certificate: X509Certificate;
  /** The CAs that must be sent along with it. */
  readonly intermediates: readonly X509Certificate[];
  /** The private key in PEM. A renewed certificate has no new one. */
  readonly key?: string;
}

export class Files {
  constructor(readonly directory: string) {}

  path(file: string): string {
    return join(this.directory, file);
  }

  has(file: string): boolean {
    return existsSync(this.path(file));
  }

  /** The names of all .pem files, without the extension, sorted. */
  names(): string[] {
    const files = reading(this.directory, () => readdirSync(this.directory));
    return files.flatMap((file) => /^(.+)\.pem$/s.exec(file)?.[1] ?? []).sort();
  }

  read(file: string): PemFile {
    const path = this.path(file);
    return new PemFile(reading(path, () => readFileSync(path)));
  }

  /**
   * Like `read`, for a file that is about to be changed or relied on.
   * @throws ExitError if it is malformed
   */
  readIntact(file: string): PemFile {
    const content = this.read(file);
    const { defect } = content;
    if (defect !== undefined) throw this.notUnderstood(file, defect);
    return content;
  }

  /** The certificates in a file, or none if the file does not exist. */
  certificatesIn(file: string): X509Certificate[] {
    return this.has(file) ? this.read(file).certificates : [];
  }

  /** Returns the new contents of NAME.pem and, if there is a new key, of NAME.key. The key comes first: until
   *  the matching certificate follows, a running member keeps using the pair that it has loaded. */
  updated(name: string, issued: Issued): NewFile[] {
    const keyFile = issued.key === undefined ? [] : [this.updatedFile(`${name}.key`, issued)];
    return [...keyFile, this.updatedFile(`${name}.pem`, issued)];
  }

  /**
   * Replaces the certificate, its intermediate CAs and the key wherever the file has them, and keeps the
   * rest.
   */
  private updatedFile(file: string, { certificate, intermediates, key }: Issued): NewFile {
    const old = this.readReplaceable(file);
    const [leaf] = old.leaves;
    const hasKey = old.privateKeys.length > 0;
    const chain = pemOf([certificate, ...intermediates]);
    const oldChain = leaf === undefined ? [] : chainFrom(leaf, old.certificates);
    const replaced = [...oldChain.filter((one) => !isRoot(one)), ...intermediates];
    const isKeyFile = file.endsWith(".key");
    const hasMainBlock = isKeyFile ? hasKey : leaf !== undefined;
    const mainBlock = isKeyFile ? key : chain;
    const text = old.edit(
      (block) => {
        if (isPrivateKey(block)) return key;
        if (block.certificate === undefined) return undefined;
        if (block.certificate === leaf) return chain;
        return isAmong(block.certificate, replaced) ? "" : undefined;
      },
      hasMainBlock ? "" : mainBlock,
    );
    // A renewal leaves the mode alone: a member may depend on it to read the key that is already in the file.
    return { path: this.path(file), text, isSecret: key !== undefined && (hasKey || isKeyFile) };
  }

  /** @throws ExitError unless it is clear which blocks of the file a new certificate and key replace */
  private readReplaceable(file: string): PemFile {
    if (!this.has(file) || this.read(file).text.trim() === "") return new PemFile(Buffer.alloc(0));
    const content = this.readIntact(file);
    const { blocks, certificates, leaves, privateKeys } = content;
    if (leaves.length > 1)
      throw this.notUnderstood(file, `it contains ${leaves.length} certificates of members or clients`);
    if (privateKeys.length > 1)
      throw this.notUnderstood(file, `it contains ${privateKeys.length} private keys`);
    if (leaves.length === 0 && certificates.length > 0)
      throw this.notUnderstood(file, "it contains a CA certificate, and none of a member or client");
    if (blocks.some(({ label, certificate }) => certificate?.ca === false && label !== "CERTIFICATE"))
      throw this.notUnderstood(file, "it has OpenSSL trust settings, which a new certificate would lose");
    return content;
  }

  private notUnderstood(file: string, why: string): ExitError {
    return failure(
      `cannot use ${this.path(file)}: ${why}. No file was changed; repair this one or move it out of the directory`,
    );
  }
}

export function failure(message: string): ExitError {
  return new ExitError(ExitCode.Error, message);
}

function reading<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new ExitError(ExitCode.IO, errorText(error, path));
  }
}
