// Prints a warning as soon as a TLS handshake fails because of a certificate. The call itself keeps retrying
// until its deadline, because certificates and revocation lists can be replaced while a cluster runs. Without
// the warning, the user would not learn the cause until then.

import { CallFailure, type Connector, describeTarget } from "#client";

/** gRPC's message for a failed handshake. EOF is excluded, because that server may only be starting. */
const REJECTED = /authentication handshake failed: (?!EOF)/;

/** Wraps a connector so that `report` is called with the first certificate failure of each endpoint. */
export function reportingRejections(
  inner: Connector,
  report: (endpoint: string, failure: CallFailure) => void,
): Connector {
  const reported = new Set<string>();
  return {
    async connect(target, settings) {
      try {
        return await inner.connect(target, settings);
      } catch (error) {
        const endpoint = describeTarget(target);
        // A permanent failure needs no warning, because it fails the call immediately.
        const isTransient = error instanceof CallFailure && !error.isLasting && REJECTED.test(error.detail);
        if (isTransient && !reported.has(endpoint)) {
          reported.add(endpoint);
          report(endpoint, error);
        }
        throw error;
      }
    },
  };
}
