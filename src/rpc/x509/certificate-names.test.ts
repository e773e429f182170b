// Tests that a common name is read exactly, that no other attribute can pass for it, and which hosts and
// addresses a certificate's other names match.

import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { Authority } from "../../../test/e2e/client/certificates.js";
import { have } from "../../../test/support/needs.js";
import { ADDRESSES } from "../dns/addresses.js";
import {
  addressMismatch,
  commonNameIn,
  commonNameOf,
  isValidFor,
  namesOf,
  noteCommonName,
  SYSTEM_RESOLVER,
} from "./certificate-names.js";
import { issue as build } from "./testkit.js";

test.runIf(have("openssl")).each([
  ["/O=system:masters/CN=kube-apiserver", "kube-apiserver"],
  ["/CN=first/CN=last/O=team", "last"],
  ["/O=CN=root", ""],
  ["/", ""],
  ["/CN=alice/O=team\nCN=root", "alice"],
  ["/CN=root\nO=team", "root\nO=team"],
  ["/CN= root ", " root "],
  ["/CN=alice+O=team", "alice"],
  ["/CN=Müller, Eva", "Müller, Eva"],
])("the common name of %j is %j", (subject, name) => {
  const request = "req -x509 -utf8 -multivalue-rdn -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1";
  const args = [...request.split(" "), "-keyout", "-", "-subj", subject];
  expect(commonNameIn(new X509Certificate(execFileSync("openssl", args, { stdio: "pipe" })))).toBe(name);
});

const authority = await Authority.create();

async function issue(dns: string[], ips: string[] = []): Promise<X509Certificate> {
  return new X509Certificate((await authority.issue({ commonName: "common.test", dns, ips })).cert);
}

test("a certificate is valid for its addresses, names and whole wildcards, but not for its common name", async () => {
  const certificate = await issue(["a.test", "*.all.test", "b*.part.test"], ["192.0.2.1"]);
  const valid = ["a.test", "a.test.", "x.all.test", "192.0.2.1"];
  const hosts = [...valid, "b.test", "bb.part.test", "192.0.2.2"];
  expect(hosts.filter((host) => isValidFor(certificate, host))).toEqual(valid);
  expect(isValidFor(await issue([]), "common.test")).toBe(false);
});

test("a name that contains a comma cannot pass for two names", async () => {
  const certificate = await issue(["a.test, DNS:b.test", "c.test"], ["192.0.2.1"]);
  expect(namesOf(certificate, "DNS")).toEqual(["a.test, DNS:b.test", "c.test"]);
  expect(namesOf(certificate, "IP Address")).toEqual(["192.0.2.1"]);
});

test.each([
  [[], [], undefined],
  [[], ["192.0.2.1"], undefined],
  [[], ["192.0.2.2", "192.0.2.3"], "x509: certificate is valid for 192.0.2.2, 192.0.2.3, not 192.0.2.1"],
  [["unknown.test", "forward.test"], ["192.0.2.2"], undefined],
  [["Host.zone.test"], [], undefined],
  [["*.test"], [], undefined],
  [
    ["*.one.test", "zone.test"],
    [],
    'tls: "192.0.2.1" does not match any of DNSNames ["*.one.test" "zone.test"]',
  ],
])(
  "a peer at 192.0.2.1 with the names %j and the addresses %j gets the error %j",
  async (dns, ips, error) => {
    const resolver = {
      reverse: async () => ["other.example.", "host.ZONE.test."],
      lookup: async (name: string) => {
        if (name === "unknown.test") throw new Error("no such host");
        return name === "zone.test" || name === "Host.zone.test" ? ["192.0.2.9"] : ["192.0.2.9", "192.0.2.1"];
      },
    };
    expect(await addressMismatch(await issue(dns, ips), "::ffff:192.0.2.1", resolver)).toBe(error);
  },
);

test("a peer at an address that is not listed is rejected if the lookup of its name fails", async () => {
  const fail = () => Promise.reject(new Error("no such host"));
  const certificate = await issue(["a.test"], ["192.0.2.2"]);
  expect(await addressMismatch(certificate, "192.0.2.1", { reverse: fail, lookup: fail })).toBe(
    'tls: "192.0.2.1" does not match any of DNSNames ["a.test"]',
  );
});

test.each([
  [[], ""],
  [["first, 1", "second, 2", "last, 3"], "last, 3"],
])("a subject with the common names %j is called %j", (name, expected) => {
  expect(commonNameIn(build({ name }).certificate)).toBe(expected);
});

const [alice, bob] = ["alice", "bob"].map((name) => build({ name }).certificate);

test.each([
  ["a verified certificate", "alice", { authorized: true, getPeerX509Certificate: () => alice }],
  ["an unverified certificate", undefined, { authorized: false, getPeerX509Certificate: () => alice }],
  ["no certificate", undefined, { authorized: true, getPeerX509Certificate: () => undefined }],
  ["no TLS", undefined, {}],
])("the common name of a client with %s is %s", (_, name, socket) => {
  expect(commonNameOf(socket as Socket)).toBe(name);
});

test("a noted common name counts only once the certificate is verified", () => {
  const socket = { authorized: false } as Socket & { authorized: boolean };
  noteCommonName(socket, commonNameIn(bob));
  expect(commonNameOf(socket)).toBeUndefined();
  socket.authorized = true;
  expect(commonNameOf(socket)).toBe("bob");
});

test("the system's resolver looks names up in the address book of the process", async () => {
  const find = vi.spyOn(ADDRESSES, "find").mockResolvedValue([{ address: "192.0.2.1", family: 4 }]);
  onTestFinished(() => find.mockRestore());
  expect(await SYSTEM_RESOLVER.lookup("a.test")).toEqual(["192.0.2.1"]);
  expect(find.mock.calls).toEqual([["a.test"]]);
});
