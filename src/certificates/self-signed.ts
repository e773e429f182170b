// The self-signed certificates of --auto-tls and --peer-auto-tls. They are created at the first start and
// kept in the data directory. They encrypt connections, but authenticate nobody.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { errorText, type Logger } from "#base";
import { dataDirOf, type EtcdConfig, parseMemberUrl } from "#config";
import { NodeDisk } from "#storage";

interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Loads the certificate library on demand, because that takes longer than the rest of the startup. */
export const loadIssuing = (): Promise<typeof import("./issuing.js")> => import("./issuing.js");

/**
 * Returns the files of a certificate for the hosts of `urls`, and creates them if they are missing or unusable.
 */
export async function selfSignedFiles(
  config: Pick<EtcdConfig, "dataDir" | "name" | "selfSignedCertValidityYears">,
  kind: "client" | "peer",
  urls: readonly string[],
  logger: Logger,
): Promise<CertificateFiles> {
  const hosts = [...new Set(urls.map((url) => parseMemberUrl(url).host).filter((host) => host !== ""))];
  const directory = `${dataDirOf(config)}/fixtures/${kind}`;
  const files = { certFile: join(directory, "cert.pem"), keyFile: join(directory, "key.pem") };
  if (existsSync(files.certFile) && existsSync(files.keyFile) && isUsable(files, logger)) return files;
  const { selfSigned } = await loadIssuing();
  await new NodeDisk().makeDirectory(directory);
  const notAfter = new Date();
  notAfter.setFullYear(notAfter.getFullYear() + config.selfSignedCertValidityYears);
  const { cert, key } = await selfSigned(hosts, notAfter);
  writeWhole(files.keyFile, key);
  writeWhole(files.certFile, cert);
  logger.info("created a self-signed certificate", { "cert-file": files.certFile, hosts });
  return files;
}

/** False if the certificate has expired, or if a crash left the files incomplete. */
function isUsable({ certFile, keyFile }: CertificateFiles, logger: Logger): boolean {
  try {
    const certificate = new X509Certificate(readFileSync(certFile));
    const belongs = certificate.checkPrivateKey(createPrivateKey(readFileSync(keyFile)));
    return belongs && Date.parse(certificate.validTo) > Date.now();
  } catch (error) {
    logger.warn("the self-signed certificate cannot be used; creating a new one", {
      "cert-file": certFile,
      error: errorText(error),
    });
    return false;
  }
}

function writeWhole(file: string, text: string): void {
  writeFileSync(`${file}.tmp`, text, { mode: 0o600 });
  renameSync(`${file}.tmp`, file);
}
