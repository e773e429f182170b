// Tests which certificates are parsed, which of them may be part of a path, and the DER reader.

import { generateKeyPairSync } from "node:crypto";
import { expect, test } from "vitest";
import { elementsOf, fieldsOf, firstOf, Tag } from "./certificate-fields.js";
import {
  authority,
  type Draft,
  der,
  extension,
  issue,
  issueCa,
  NameTag,
  names,
  Oid,
  sequence,
} from "./testkit.js";

const ca = issueCa("ca");
const { keys } = issue();
const fieldsWith = (draft: Draft) => fieldsOf(issue({ issuer: ca, keys, ...draft }).certificate);
const { Email, Dns, Uri, Ip, RegisteredId } = NameTag;

test.each([
  [1, {}],
  [3, { extensions: [] }],
])("the names of a certificate of version %i are read as bytes", (version, draft) => {
  expect(fieldsWith({ name: "m1", ...draft })).toMatchObject({
    isFirstVersion: version === 1,
    issuer: Buffer.from("310b300906035504030c026361", "hex"),
    subject: Buffer.from("310b300906035504030c026d31", "hex"),
    pathLengthMax: Number.POSITIVE_INFINITY,
    hasKnownSignature: true,
    isSupported: true,
  });
});

test.each([
  [undefined, Number.POSITIVE_INFINITY],
  ["00", 0],
  ["0110", 272],
])("a CA with the path length %s in hex may have %d CAs below it", (length, count) => {
  expect(fieldsWith({ extensions: [authority(length)] }).pathLengthMax).toBe(count);
});

test.each<[string, boolean, Draft]>([
  ["serial number", true, { serial: "02" }],
  ["issuer", true, { issuer: issueCa("other") }],
  ["subject", false, { name: "other" }],
  ["key", false, { keys: ca.keys }],
  ["alternative name", false, { extensions: [names([[Dns, "a.test"]])] }],
])("a certificate with another %s has the same holder: %s", (_, isSame, draft) => {
  expect(fieldsWith(draft).holder.equals(fieldsWith({}).holder)).toBe(isSame);
});

test.each([
  ["RSA with SHA-256", true, "2a864886f70d01010b"],
  ["RSA with SHA-384", true, "2a864886f70d01010c"],
  ["RSA with SHA-512", true, "2a864886f70d01010d"],
  ["ECDSA with SHA-384", true, "2a8648ce3d040303"],
  ["ECDSA with SHA-512", true, "2a8648ce3d040304"],
  ["Ed25519", true, "2b6570"],
  ["RSA with SHA-1", false, "2a864886f70d010105"],
  ["ECDSA with SHA-1", false, "2a8648ce3d0401"],
])("a signature by %s is known: %s", (_, isKnown, algorithm) => {
  expect(fieldsWith({ algorithm }).hasKnownSignature).toBe(isKnown);
});

test.each([
  ["RSA", () => generateKeyPairSync("rsa", { modulusLength: 512 })],
  ["P-384", () => generateKeyPairSync("ec", { namedCurve: "P-384" })],
  ["P-521", () => generateKeyPairSync("ec", { namedCurve: "P-521" })],
  ["Ed25519", () => generateKeyPairSync("ed25519")],
])("a certificate may have a key of the type %s", (_, generate) => {
  expect(fieldsWith({ keys: generate(), serial: "7f" }).isSupported).toBe(true);
});

test.each<[string, Draft]>([
  ["a serial number below 0", { serial: "80" }],
  ["an unknown key", { keys: generateKeyPairSync("ed448") }],
  ["a repeated extension", { extensions: [authority(), authority()] }],
  ["a critical identifier of a key", { extensions: [extension(Oid.SubjectKeyId, der(4, "01"), true)] }],
  ["a critical identifier of a key", { extensions: [extension(Oid.AuthorityKeyId, sequence(), true)] }],
])("a certificate with %s cannot be parsed", (what, draft) => {
  expect(() => fieldsWith(draft)).toThrow(new Error(`x509: the certificate has ${what}`));
});

test.each([
  ["a critical key usage", true, extension(Oid.KeyUsage, der(3, "0780"), true)],
  ["critical policies", true, extension(Oid.Policies, sequence(), true)],
  ["a critical extended key usage", true, extension(Oid.ExtendedUsage, sequence(), true)],
  ["a key identifier", true, extension(Oid.SubjectKeyId, der(4, "01"))],
  ["a private extension", true, extension(Oid.Private, der(5))],
  ["a critical private extension", false, extension(Oid.Private, der(5), true)],
  ["name constraints", false, extension(Oid.NameConstraints, sequence())],
  ["critical name constraints", false, extension(Oid.NameConstraints, sequence(), true)],
  ["policy constraints", false, extension(Oid.PolicyConstraints, sequence())],
  ["names of an unknown type", true, names([[RegisteredId, "*"]])],
  ["critical names, all of an unknown type", false, names([[RegisteredId, "*"]], true)],
  [
    "critical names, one of a known type",
    true,
    names(
      [
        [RegisteredId, "*"],
        [Dns, "a.test"],
      ],
      true,
    ),
  ],
])("a CA with %s is supported: %s", (_, isSupported, added) => {
  expect(fieldsWith({ extensions: [authority(), added] }).isSupported).toBe(isSupported);
});

test.each([
  [
    "e-mail addresses",
    Email,
    ["ops.team+etcd@mail.my-site.test", "a@host"],
    ["a", "a b@c", "a@b c", "a@b..c"],
  ],
  ["DNS names", Dns, ["m1.etcd-peers.test", "*.test", "host"], ["", "a b", "a..b", "a.*.b", "a.", "ä.test"]],
  [
    "URIs",
    Uri,
    ["spiffe://my-site.test/ns/etcd-1.a", "Git+SSH2://host", "a://b.cd.ef/"],
    ["host", "1a://b", "a://b c", "a://b/c?d", "a://b..c", "a://b:1"],
  ],
  ["IP addresses", Ip, ["\n\0\0\xff", "\n".repeat(16)], ["", "a", "abcde", "a".repeat(17)]],
])("%s are parsed only in their common form", (_, tag, common, unusual) => {
  const parse = (list: string[]) => fieldsWith({ extensions: [names(list.map((name) => [tag, name]))] });
  expect(parse(common).isSupported).toBe(true);
  for (const name of unusual)
    expect(() => parse([name]), name).toThrow("x509: the certificate has an unusual alternative name");
});

test("DER elements are read with lengths in the short and in the long form", () => {
  const hex = `0201070400047f${"aa".repeat(127)}048180${"bb".repeat(128)}048100`;
  const elements = [...elementsOf(Buffer.from(hex, "hex"))];
  expect(elements.map(({ tag, content }) => [tag, content.length, content[0]])).toEqual([
    [2, 1, 7],
    [4, 0, undefined],
    [4, 127, 0xaa],
    [4, 128, 0xbb],
    [4, 0, undefined],
  ]);
});

test.each([
  ["no element", ""],
  ["another tag", "3100"],
  ["a tag without a length", "30"],
  ["a truncated length", "308201"],
  ["truncated content", "300200"],
  ["an indefinite length", `3080${"00".repeat(128)}`],
])("DER with %s is malformed", (_, hex) => {
  expect(() => firstOf(Buffer.from(hex, "hex"), Tag.Sequence)).toThrow(new Error("x509: malformed DER"));
});
