import { expect, test } from "vitest";
import { canonicalAddress, namesInHostsFile } from "./hosts-file.js";

const HOSTS = `\uFEFF10.9.0.1 m1.etcd.example m1
# 10.9.0.2 commented.example
  10.9.0.2\tm2.etcd.example# the second member\r
10.9.0.20 m20.etcd.example

10.9.0.1 again.example
FD00:0:0:0:0:0:0:3 m3.etcd.example
fe80::4%eth0 m4.etcd.example
::ffff:10.9.0.5 m5.etcd.example
10.9.0.6
10.9.0.7 m7.etcd.example`;

test.each([
  ["10.9.0.1", ["m1.etcd.example", "m1", "again.example"]],
  ["10.9.0.2", ["m2.etcd.example"]],
  ["::ffff:10.9.0.2", ["m2.etcd.example"]],
  ["fd00::3", ["m3.etcd.example"]],
  ["fe80::4", ["m4.etcd.example"]],
  ["10.9.0.5", ["m5.etcd.example"]],
  ["10.9.0.6", []],
  ["10.9.0.7", ["m7.etcd.example"]],
  ["10.9.0.8", []],
])("the names of %s are %j", (address, names) => {
  expect(namesInHostsFile(address, HOSTS)).toEqual(names);
});

test("any amount of white space separates the names", () => {
  expect(namesInHostsFile("10.9.0.1", "10.9.0.1 \t a   b")).toEqual(["a", "b"]);
});

test("an IPv6 address that only ends like an IPv4-mapped one stays an IPv6 address", () => {
  expect(canonicalAddress("fd00::ffff:10.9.0.5")).toBe("fd00::ffff:a09:5");
});
