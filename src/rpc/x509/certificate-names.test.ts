// Tests that a common name is read exactly, and that no other attribute can pass for it.

import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { have } from "../../../test/support/needs.js";
import { commonNameIn } from "./certificate-names.js";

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
