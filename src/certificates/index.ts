// The certificates module loads and reloads a member's TLS certificates, exports metrics about them, and
// issues new ones. issuing.ts is slow to load, so its functions are only available through `loadIssuing`.

export { certificatesIn } from "./certificate-expiry.js";
export {
  Certificates,
  closeCertificates,
  dialOptionsOf,
  loadCertificates,
  readPem,
  type ServerCertificates,
} from "./certificates.js";
export type { Holder, Identity } from "./issuing.js";
export { certificateMetrics } from "./metrics.js";
export { loadIssuing } from "./self-signed.js";
