import { expect, test } from "vitest";
import { firstSerial, renewedSerial } from "./serials.js";

test.each([
  ["01", true],
  ["00FFEEDDCCBBAA998877665544332211", true],
  ["7F".repeat(20), false],
])("the renewals of the serial number %s are tied to it: %s", (serial, isTied) => {
  const once = renewedSerial(serial);
  const twice = renewedSerial(once);
  expect(new Set([serial, once, twice]).size).toBe(3);
  expect(twice).toMatch(/^([0-9a-f]{2}){1,19}$/);
  expect(firstSerial(twice)).toBe(firstSerial(once));
  expect(firstSerial(once) === firstSerial(serial)).toBe(isTied);
});
