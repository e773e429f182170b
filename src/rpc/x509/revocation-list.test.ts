// Tests that revoked serial numbers are found in every layout of a CRL, and that damaged DER is rejected.

import { expect, test } from "vitest";
import { plainSerial, revokedSerials } from "./revocation-list.js";

/** A DER sequence of short elements. All of them are in hex. */
function sequence(...elements: string[]): string {
  const content = elements.join("");
  return `30${Buffer.of(content.length / 2).toString("hex")}${content}`;
}

const [VERSION, EMPTY, UTC_TIME, GENERALIZED_TIME, EXTENSIONS] = ["020101", "3000", "1700", "1800", "a000"];
const REVOKED = sequence(sequence("020200ab"), sequence("020100"), sequence("02020100"));
const SERIALS = ["ab", "0", "100"];
const FIELDS = sequence(EMPTY, EMPTY, UTC_TIME, REVOKED);
const LENGTH = sequence(FIELDS).slice(2, 4);

test.each([
  ["no version and no next update", sequence(FIELDS), SERIALS],
  [
    "every optional field",
    sequence(sequence(VERSION, EMPTY, EMPTY, UTC_TIME, GENERALIZED_TIME, REVOKED, EXTENSIONS)),
    SERIALS,
  ],
  ["a length of four bytes", `3084000000${LENGTH}${FIELDS}`, SERIALS],
  ["extensions but no entries", sequence(sequence(VERSION, EMPTY, EMPTY, UTC_TIME, `a003${VERSION}`)), []],
  ["no optional field", sequence(sequence(EMPTY, EMPTY, UTC_TIME)), []],
])("a list with %s is read", (_what, hex, serials) => {
  expect([...revokedSerials(Buffer.from(hex, "hex"))]).toEqual(serials);
});

test("all lists of a PEM file count", () => {
  const pem = (hex: string): string =>
    `-----BEGIN X509 CRL-----\n${Buffer.from(hex, "hex").toString("base64")}\n-----END X509 CRL-----\n`;
  const other = sequence(EMPTY, EMPTY, UTC_TIME, sequence(sequence("020107")));
  expect([...revokedSerials(Buffer.from(pem(sequence(FIELDS)) + pem(sequence(other))))]).toEqual([
    ...SERIALS,
    "7",
  ]);
});

test.each([
  ["is empty", ""],
  ["declares more bytes than it has", `307f${FIELDS}`],
  ["has a length of five bytes", `308500000000${LENGTH}${FIELDS}`],
  ["has an indefinite length", `3080${FIELDS}0000`],
  ["is a set", `31${LENGTH}${FIELDS}`],
  ["has no date", sequence(sequence(VERSION, EMPTY, EMPTY))],
  ["has a sequence in place of its date", sequence(sequence(VERSION, EMPTY, EMPTY, EMPTY))],
  [
    "has an entry without a serial number",
    sequence(sequence(EMPTY, EMPTY, UTC_TIME, sequence(sequence(UTC_TIME)))),
  ],
])("a file that %s is rejected", (_what, hex) => {
  expect(() => revokedSerials(Buffer.from(hex, "hex"))).toThrow("x509: malformed crl");
});

test("only the leading zeros of a serial number are dropped", () => {
  expect(["00A0B0", "100", "00"].map(plainSerial)).toEqual(["a0b0", "100", "0"]);
});

test.each([sequence(sequence()), sequence(sequence(EMPTY, EMPTY))])(
  "the error for the incomplete list %s has the reason as its cause",
  (hex) => {
    expect(() => revokedSerials(Buffer.from(hex, "hex"))).toThrow(
      expect.objectContaining({ cause: new Error("no list of certificates") }),
    );
  },
);
