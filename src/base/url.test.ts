import { expect, test } from "vitest";
import { splitAddresses } from "./url.js";

test.each([
  "a:2379,b:2379",
  "a:2379\nb:2379\n",
  "\r\n a:2379,\r\n  b:2379\r\n",
  // YAML makes a space of a line end.
  "a:2379 b:2379",
  "a:2379, b:2379,",
])("the addresses in %j are split correctly", (list) => {
  expect(splitAddresses(list)).toEqual(["a:2379", "b:2379"]);
});

test("whitespace in the name of a member or a socket is not a separator", () => {
  const [member, socket] = ["node 1=http://10.0.0.1:2380", "unix:///my files/etcd.sock"];
  expect(splitAddresses(`${member} ${member}/ ${socket}`)).toEqual([member, `${member}/`, socket]);
});
