import { expect, test } from "vitest";
import { Feed } from "./feed.js";

test("concurrent calls of next get their items in order, and then the end of the feed", async () => {
  const feed = new Feed<number>((unread) => unread);
  const reader = feed.subscribe();
  const waiting = [reader.next(), reader.next(), reader.next(), reader.next()];
  feed.push(1);
  feed.push(2);
  feed.end();
  const results = await Promise.all(waiting);
  expect(results.map(({ value }) => value)).toEqual([1, 2, undefined, undefined]);
  expect(results.map(({ done }) => done)).toEqual([false, false, true, true]);
});
