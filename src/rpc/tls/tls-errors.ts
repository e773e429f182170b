// Translates the errors of failed TLS handshakes. Each gets two texts: the message of Go's TLS library, which
// operators know and search logs for, and a plain explanation for the users of our client.

import { errorCode, errorText } from "#base";

const UNKNOWN_AUTHORITY: ReadonlySet<string> = new Set([
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "CERT_SIGNATURE_FAILURE",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
]);

/** The start of Go's message for a rejected certificate. The reason follows it. */
export const NOT_VERIFIED = "tls: failed to verify certificate: x509";
export const NO_CERTIFICATE = "tls: client didn't provide a certificate";
/** node:tls has codes for only some of OpenSSL's errors. The others have this code, and OpenSSL's text. */
const WITHOUT_CODE = "UNSPECIFIED";

/** The properties that node:tls adds to its errors. */
interface TlsError extends Error {
  readonly code?: string;
  /** With ERR_TLS_CERT_ALTNAME_INVALID: the name that was expected, and the certificate. */
  readonly host?: string;
  readonly cert?: { readonly subjectaltname?: string };
}

export interface TlsFault {
  /** Set if the caller can fix the failure by changing its options. */
  readonly kind?: "unknown authority" | "wrong name" | "not TLS" | "certificate required";
  readonly go: string;
  readonly reason: string;
}

/** Explains a client's failed handshake. Returns undefined if the error is not a TLS error. */
export function explainTlsError(error: unknown): TlsFault | undefined {
  const { code = "", host, cert } = (error ?? {}) as Partial<TlsError>;
  if (UNKNOWN_AUTHORITY.has(code)) {
    return {
      kind: "unknown authority",
      go: `${NOT_VERIFIED}: certificate signed by unknown authority`,
      reason: "the server's certificate is signed by an unknown authority",
    };
  }
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    const names = (cert?.subjectaltname ?? "no name").replace(/\b(DNS|IP Address):/g, "");
    return {
      kind: "wrong name",
      go: `tls: failed to verify certificate: x509: certificate is valid for ${names}, not ${host}`,
      reason: `the server's certificate is valid for ${names}, not for ${host}`,
    };
  }
  if (code === "CERT_HAS_EXPIRED" || code === "CERT_NOT_YET_VALID") {
    return {
      go: `${NOT_VERIFIED}: certificate has expired or is not yet valid`,
      reason: `the server's certificate ${code === "CERT_HAS_EXPIRED" ? "has expired" : "is not valid yet"}`,
    };
  }
  if (code === "ERR_TLS_CERT_LEGACY_NAME") {
    return {
      kind: "wrong name",
      go: `tls: failed to verify certificate: ${errorText(error)}`,
      reason: "the server's certificate names its host in the common name alone, which does not count",
    };
  }
  if (code === "INVALID_PURPOSE") {
    return {
      go: `${NOT_VERIFIED}: certificate specifies an incompatible key usage`,
      reason: "the server's certificate may not be used for servers",
    };
  }
  if (code === WITHOUT_CODE) {
    const text = errorText(error);
    return { go: `${NOT_VERIFIED}: ${text}`, reason: `the server's certificate cannot be verified: ${text}` };
  }
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(code)) {
    return {
      kind: "not TLS",
      go: "tls: first record does not look like a TLS handshake",
      reason: "the server does not speak TLS",
    };
  }
  return explainAlert(code, errorText(error));
}

/** Returns OpenSSL's code for a verification error, or its text if there is no code. */
export function certificateFault(error: Error): string {
  const code = errorCode(error);
  return code === undefined || code === WITHOUT_CODE ? error.message : code;
}

/** Explains a handshake that the server aborted with an alert. */
function explainAlert(code: string, message: string): TlsFault | undefined {
  const [wanted] = /CERTIFICATE_REQUIRED|BAD_CERTIFICATE$|HANDSHAKE_FAILURE$/.exec(code) ?? [];
  if (wanted !== undefined) {
    return {
      kind: "certificate required",
      go: `remote error: tls: ${wanted.toLowerCase().replace("_", " ")}`,
      reason: "the server requires a client certificate that it trusts",
    };
  }
  if (/UNKNOWN_CA/.test(code)) {
    return {
      go: "remote error: tls: unknown certificate authority",
      reason: "the server does not trust the CA of the client certificate",
    };
  }
  const alert = /alert (?:number \d+|[a-z ]+)/.exec(message)?.[0];
  if (alert === undefined) return undefined;
  return { go: `remote error: tls: ${alert}`, reason: `the server ended TLS: ${alert}` };
}

/** Maps OpenSSL's errors about a client to Go's messages. */
const CLIENT_FAULTS: ReadonlyMap<string, string> = new Map([
  ["peer did not return a certificate", NO_CERTIFICATE],
  ["no shared cipher", "tls: no cipher suite supported by both client and server"],
  ["unsupported protocol", "tls: client offered only unsupported versions"],
]);
const ALERTS: ReadonlyMap<string, string> = new Map([
  ["unknown ca", "unknown certificate authority"],
  ["certificate expired", "expired certificate"],
  ["certificate unknown", "unknown certificate"],
]);

/** Explains a server's failed handshake. OpenSSL's message has the reason between error numbers and paths. */
export function rejectionText(error: Error): string {
  const reason = /:SSL routines:[^:]*:([^:]+)/.exec(error.message)?.[1];
  if (reason === undefined) return error.message;
  const alert = /\balert (.+)/.exec(reason)?.[1];
  if (alert !== undefined) return `remote error: tls: ${ALERTS.get(alert) ?? alert}`;
  return CLIENT_FAULTS.get(reason) ?? `tls: ${reason}`;
}
