// Tests the search for a path to a trusted CA, which reviews the certificates that OpenSSL has rejected.

import { generateKeyPairSync, type X509Certificate } from "node:crypto";
import { expect, onTestFinished, test, vi } from "vitest";
import { certificatesOf, isGoodDespite, Usage } from "./certificate-path.js";
import { authority, type Draft, der, extension, type Issued, issue, issueCa, Oid, usage } from "./testkit.js";

const root = issueCa("root");
const middle = issueCa("middle", { issuer: root });
const leaf = issue({ issuer: root });
const lowLeaf = issue({ issuer: middle });
const UNKNOWN_CRITICAL = extension(Oid.Private, der(5), true);

function isGood(shown: Issued[], trusted: Issued[], fault = "CERT_SIGNATURE_FAILURE"): boolean {
  const [chain, authorities] = [shown, trusted].map((list) => list.map(({ certificate }) => certificate));
  return isGoodDespite(fault, chain, () => authorities, Usage.Client);
}

/** Another certificate with the name and the key of the root, or of the intermediate CA. */
const rootWith = (draft: Draft) => issueCa("root", { keys: root.keys, ...draft });
const middleWith = (draft: Draft) => issueCa("middle", { keys: middle.keys, issuer: root, ...draft });

test.each([
  ["INVALID_PURPOSE", true],
  ["UNABLE_TO_GET_ISSUER_CERT", true],
  ["UNABLE_TO_GET_ISSUER_CERT_LOCALLY", true],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", true],
  ["SELF_SIGNED_CERT_IN_CHAIN", true],
  ["DEPTH_ZERO_SELF_SIGNED_CERT", true],
  ["CERT_HAS_EXPIRED", true],
  ["CERT_NOT_YET_VALID", true],
  ["CERT_REVOKED", false],
  ["", false],
])("OpenSSL's error %j can be overruled: %s", (fault, isOverruled) => {
  expect(isGood([leaf], [root], fault)).toBe(isOverruled);
});

test.each([
  ["is trusted itself", [leaf], [middle, leaf]],
  ["comes from the second of two CAs with the same name", [leaf], [issueCa("root"), root]],
  ["comes from a CA that was renewed with the same key", [leaf], [rootWith({ serial: "02" })]],
  ["comes from a trusted CA of version 1", [leaf], [rootWith({ extensions: undefined })]],
  ["comes from a trusted intermediate CA", [lowLeaf], [middle]],
  ["comes from a CA that may sign only leaves", [leaf], [rootWith({ extensions: [authority("00")] })]],
  ["has its CA's name", [issue({ name: "root", issuer: root })], [root]],
  ["is for clients", [issue({ issuer: root, extensions: [usage("client")] })], [root]],
  ["is for any usage", [issue({ issuer: root, extensions: [usage("any")] })], [root]],
  ["is sent with its intermediate CA, and an unrelated one", [lowLeaf, issueCa("other"), middle], [root]],
  ["is sent with an expired and a valid CA", [lowLeaf, middleWith({ years: [2000, 2001] }), middle], [root]],
  ["has as many CAs as the root allows", [lowLeaf, middle], [rootWith({ extensions: [authority("01")] })]],
  ["comes from a CA that follows an unreadable one", [leaf], [issueCa("bad", { serial: "80" }), root]],
])("a certificate that %s is accepted", (_, shown, trusted) => {
  expect(isGood(shown, trusted)).toBe(true);
});

test.each([
  ["names a trusted CA that did not sign it", [leaf], [issueCa("root")]],
  ["was signed by a trusted key with another name", [leaf], [issueCa("other", { keys: root.keys })]],
  ["is sent with its untrusted root", [leaf, root], [issueCa("other")]],
  ["is sent with a trusted CA that did not sign it", [issue(), root], [root]],
  ["lacks its intermediate CA", [lowLeaf], [root]],
  ["comes from an expired root", [leaf], [rootWith({ years: [2000, 2001] })]],
  ["comes from an expired intermediate CA", [lowLeaf, middleWith({ years: [2000, 2001] })], [root]],
  ["comes from a trusted certificate that is no CA", [leaf], [rootWith({ extensions: [] })]],
  ["comes from an untrusted CA of version 1", [lowLeaf, middleWith({ extensions: undefined })], [root]],
  ["comes from a CA for servers", [leaf], [rootWith({ extensions: [authority(), usage("server")] })]],
  ["has more CAs than the root allows", [lowLeaf, middle], [rootWith({ extensions: [authority("00")] })]],
  ["is for servers", [issue({ issuer: root, extensions: [usage("server")] })], [root]],
  ["has an unknown critical extension", [issue({ issuer: root, extensions: [UNKNOWN_CRITICAL] })], [root]],
  ["has the name and the key of its CA", [rootWith({ serial: "02" })], [root]],
  ["is sent with an unreadable certificate", [leaf, issueCa("bad", { serial: "80" })], [root]],
])("a certificate that %s is rejected", (_, shown, trusted) => {
  expect(isGood(shown, trusted)).toBe(false);
});

test("two CAs that have signed each other do not use up the search", () => {
  const loop = rootWith({ issuer: middle });
  const top = issueCa("top");
  expect(isGood([lowLeaf, middle, loop, rootWith({ issuer: top })], [top])).toBe(true);
});

test.each([
  ["2029-12-31T23:59:59.999Z", false],
  ["2030-01-01T00:00:00.000Z", true],
  ["2031-01-01T00:00:00.000Z", true],
  ["2031-01-01T00:00:00.001Z", false],
])("at %s, a certificate for the year 2030 is valid: %s", (time, isValid) => {
  const now = vi.spyOn(Date, "now").mockReturnValue(Date.parse(time));
  onTestFinished(() => now.mockRestore());
  expect(isGood([issue({ issuer: root, years: [2030, 2031] })], [root])).toBe(isValid);
});

test.each([
  [512, false],
  [1024, true],
])("a CA with an RSA key of %i bits can sign: %s", (modulusLength, canSign) => {
  const issuer = issueCa("rsa", { keys: generateKeyPairSync("rsa", { modulusLength }) });
  expect(isGood([issue({ issuer })], [issuer])).toBe(canSign);
});

test.each([
  [31, true],
  [32, false],
])("after %i signatures that do not match, the right CA is still tried: %s", (count, isTried) => {
  expect(isGood([leaf], [...Array(count).fill(issueCa("root")), root])).toBe(isTried);
});

test("the chain of a certificate lists its issuers after it", () => {
  const top = {} as X509Certificate;
  const own = { issuerCertificate: { issuerCertificate: top } } as X509Certificate;
  expect(certificatesOf(own)).toEqual([own, own.issuerCertificate, top]);
});
