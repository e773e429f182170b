// Provides SHA-1, from which member IDs and cluster IDs are derived. The cluster module is pure and cannot
// import node:crypto, so it receives this function as an argument.

import { createHash } from "node:crypto";

export function sha1(bytes: Uint8Array): Uint8Array {
  return createHash("sha1").update(bytes).digest();
}
