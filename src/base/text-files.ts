// Reads text and PEM files leniently, in the forms in which editors and shells save them, and explains what
// is wrong with a certificate or key file that cannot be used.

/** Decodes bytes that start with a UTF-16 byte order mark. Returns undefined for any other input. */
export function utf16Text(bytes: Uint8Array): string | undefined {
  const mark = bytes.length < 2 ? 0 : (bytes[0] << 8) | bytes[1];
  if (mark !== 0xfffe && mark !== 0xfeff) return undefined;
  const units = Buffer.from(bytes.subarray(2, bytes.length - (bytes.length % 2)));
  return (mark === 0xfeff ? units.swap16() : units).toString("utf16le");
}

const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([\w+/=\s]+)-----END \1-----/g;

/**
 * Normalizes a PEM file so that OpenSSL can read it. Otherwise OpenSSL would reject a file that is in UTF-16
 * (as PowerShell writes it), is indented, or was flattened to one line by a shell variable. It would also
 * read only the first of several files that were concatenated without a newline.
 */
export function tidyPem(file: Uint8Array): Buffer {
  const text = utf16Text(file) ?? Buffer.from(file).toString("latin1");
  const tidy = text.replace(PEM_BLOCK, (_, label: string, base64: string) => {
    const lines = base64.replace(/\s+/g, "").match(/.{1,64}/g) ?? [];
    return ["", `-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
  });
  return Buffer.from(tidy, "latin1");
}

/** The suffix of the PEM label that a file must contain. */
export type PemKind = "CERTIFICATE" | "PRIVATE KEY";

/**
 * Like `tidyPem`, for a required file. Throws an Error that is worded like Go's and names the file and the
 * cause.
 */
export function neededPem(content: Uint8Array, file: string, kind: PemKind): Buffer {
  const pem = tidyPem(content);
  const fault = pemFault(pem);
  if (fault !== undefined) throw new Error(`tls: failed to find any PEM data in ${file}: ${fault}`);
  const has = (one: PemKind): boolean => pem.includes(`${one}-----`);
  const other = kind === "CERTIFICATE" ? "PRIVATE KEY" : "CERTIFICATE";
  if (has(kind) || !has(other)) return pem;
  const [wanted, found] = [kind, other].map((one) => one.toLowerCase());
  throw new Error(
    `tls: found a ${found} rather than a ${wanted} in ${file}; the files may have been switched`,
  );
}

/** The first byte of a DER certificate or key, and of a PKCS #12 file. */
const SEQUENCE = 0x30;

/** "-----BEGIN " in base64. */
const BASE64_PEM = "LS0tLS1CRUdJTi";

/**
 * Explains why a file contains no PEM data and how to fix that. Returns undefined if it does contain some.
 */
export function pemFault(content: Uint8Array): string | undefined {
  const text = Buffer.from(content).toString("latin1");
  if (text.includes("-----BEGIN ")) return undefined;
  if (text.trim() === "") return "it is empty";
  if (text.trim().startsWith(BASE64_PEM))
    return "it is in base64, as secrets of Kubernetes are; `base64 -d` makes PEM of it";
  if (content[0] !== SEQUENCE || !text.includes("\0")) return "it has no line -----BEGIN ...-----";
  return "it is in DER; `openssl x509 -inform der` makes PEM of a certificate, `openssl pkey -inform der` of a key";
}
