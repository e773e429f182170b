import { expect, test } from "vitest";
import { turns } from "#testing";
import { BackgroundSink, QUEUE_CHARS_MAX } from "./background-sink.js";

/** A sink over an output whose asynchronous writes hang until `thaw`. */
function hungSink() {
  const events: string[] = [];
  const dropped: number[] = [];
  let thaw = (): void => {};
  const thawed = new Promise<void>((resolve) => (thaw = resolve));
  const output = {
    write: (text: string) => void events.push(`blocking ${text}`),
    writeAsync: (text: string) => thawed.then(() => void events.push(text)),
    close: () => void events.push("close"),
  };
  return { sink: new BackgroundSink(output, (lines) => dropped.push(lines)), events, dropped, thaw };
}

test("lines wait in order for a hung output, and so does closing", async () => {
  const { sink, events, thaw } = hungSink();
  sink.write("a");
  await turns();
  sink.write("b");
  sink.write("c");
  sink.close();
  await turns();
  expect(events).toEqual([]);
  thaw();
  await turns();
  expect(events).toEqual(["a", "bc", "close"]);
});

test("lines beyond the bound are dropped and counted", async () => {
  const { sink, events, dropped, thaw } = hungSink();
  const line = "x".repeat(1024);
  for (let i = 0; i < QUEUE_CHARS_MAX / line.length + 7; i++) sink.write(line);
  thaw();
  await turns();
  expect(events.join("")).toHaveLength(QUEUE_CHARS_MAX);
  expect(dropped).toEqual([7]);
});

test("the last lines before an exit are written at once, and only once", async () => {
  const { sink, events, thaw } = hungSink();
  thaw();
  sink.write("error ");
  sink.write("fatal");
  sink.flush();
  await turns();
  expect(events).toEqual(["blocking error fatal"]);
});
