// Ties the serial number of a renewed certificate to that of its first version. A renewal keeps the key, so it must
// not make a revoked key valid again, even if the CRL is not available at the renewal. Each version still has a
// number of its own, as RFC 5280 §4.1.2.2 requires: the first version's, a marker, and two random bytes.

import { randomBytes } from "node:crypto";
import { plainSerial } from "./revocation-list.js";

const MARKER = "e7cd";
const RENEWAL = new RegExp(`(?<=.)${MARKER}[0-9a-f]{4}$`);
/** A serial number has at most 20 bytes, of which the renewal takes four, and the sign one. */
const FIRST_BYTES = 15;

/** Returns a serial number in hex for a certificate with a new key. */
export function newSerial(): string {
  return randomBytes(FIRST_BYTES).toString("hex");
}

/** Returns the serial number of the certificate's first version, in the form of `plainSerial`. */
export function firstSerial(hex: string): string {
  return plainSerial(hex).replace(RENEWAL, "");
}

/** Returns the serial number for a renewal. A number that another tool has made too long is not continued. */
export function renewedSerial(hex: string): string {
  const first = firstSerial(hex);
  if (first.length > 2 * FIRST_BYTES) return newSerial();
  const serial = first + MARKER + randomBytes(2).toString("hex");
  if (serial === plainSerial(hex)) return renewedSerial(hex);
  return serial.length % 2 === 0 ? serial : `0${serial}`;
}
