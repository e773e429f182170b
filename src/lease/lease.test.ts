import { expect, test } from "vitest";
import { latin1Text, runSteps, utf8 } from "#base";
import { Lease } from "./lease.js";
import { decodeLease } from "./record.js";

test("many keys are listed in steps, in order, and as they were at the first step", () => {
  const lease = new Lease(1n, 60, 0);
  const keys = Array.from({ length: 5003 }, (_, i) => `k${(i * 7919) % 5003}`);
  for (const key of keys) lease.attach(utf8(key));
  const steps = lease.sortedKeysInSteps();
  for (const key of keys.slice(-10)) {
    expect(steps.next().done).toBe(false);
    lease.detach(utf8(key));
  }
  expect(runSteps(steps).map((key) => latin1Text(key))).toEqual(keys.sort());
});

test("a lease counts each of its keys once", () => {
  const lease = new Lease(1n, 60, 0);
  expect(lease.keyCount).toBe(0);
  for (const key of "aba") lease.attach(utf8(key));
  expect(lease.keyCount).toBe(2);
  lease.detach(utf8("a"));
  expect(lease.keyCount).toBe(1);
});

test.each([
  ["that never had a key", "", "a", []],
  ["whose last key was detached", "a", "a", []],
  ["with keys", "abc", "b", ["a", "c"]],
])("a lease %s lists exactly the attached keys", (_, attached, detached, expected) => {
  const lease = new Lease(1n, 60, 0);
  for (const key of attached) lease.attach(utf8(key));
  lease.detach(utf8(detached));
  const lists = [lease.keys(), [...lease.eachKey()]].map((keys) => keys.map((key) => latin1Text(key)));
  expect([lease.hasKeys, ...lists]).toEqual([expected.length > 0, expected, expected]);
});

test.each([
  [1023, 0],
  [1024, 1],
  [2048, 4],
])("a listing of %i keys pauses %i times, once per 1024 keys that it merges or converts", (count, pauses) => {
  const lease = new Lease(1n, 60, 0);
  for (let i = 0; i < count; i++) lease.attach(utf8(`k${i}`));
  expect([...lease.sortedKeysInSteps()]).toHaveLength(pauses);
});

test("an unknown field in a lease's record is skipped", () => {
  const lease = decodeLease(Buffer.from("0807103c181e2005", "hex"), 2);
  expect(lease).toMatchObject({ id: 7n, ttl: 60, remainingTtl: 30 });
});
