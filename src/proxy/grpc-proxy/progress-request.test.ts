import { expect, onTestFinished, test } from "vitest";
import { ProgressRequest } from "./progress-request.js";

function requestOf(count: number) {
  let searched = 0;
  const watchers = Array.from({ length: count }, () => ({
    revision: 0,
    hasReached(revision: number): boolean {
      searched++;
      return this.revision >= revision;
    },
  }));
  const all = new Map(watchers.entries());
  const request = new ProgressRequest(all, () => {});
  onTestFinished(() => request.end());
  request.begin();
  const report = (i: number): boolean => request.isMetBy(Object.assign(watchers[i], { revision: 7 }), 7);
  return { request, all, watchers, report, searched: () => searched };
}

test("a request is met once, by the last watcher, after two looks at each", () => {
  const { watchers, report, searched } = requestOf(1000);
  expect(watchers.map((_, i) => report(i)).indexOf(true)).toBe(999);
  expect([searched(), report(0)]).toEqual([2000, false]);
});

test("a watcher that is canceled is not waited for, and a new one is", () => {
  const { request, all, watchers, report } = requestOf(4);
  all.delete(3);
  expect(report(0)).toBe(false);
  all.delete(1);
  request.forget(watchers[1]);
  all.set(3, watchers[3]);
  expect([report(2), report(3)]).toEqual([false, true]);
});
