// Tests where a client puts the marks of its uploads, and that a server's limits allow them at any speed.

import { expect, test } from "vitest";
import { BUDGETS } from "../budgets.js";
import { ScriptedPeer } from "../testing/scripted-peer.js";
import { AbuseMeter } from "./abuse.js";
import { OutputBuffer } from "./output-buffer.js";
import { UploadMarks } from "./upload-marks.js";

/** Uploads that many full frames, and returns the number of marks among them. */
function upload(marks: UploadMarks, frames: number, streamId = 1): number {
  const out = new OutputBuffer(new ScriptedPeer().socket);
  const before = marks.sent;
  for (let i = 0; i < frames; i++) marks.beforeData(out, streamId, BUDGETS.frameBytes);
  return marks.sent - before;
}

test("marks go between the frames of an upload", () => {
  expect([1, 2, 20].map((frames) => upload(new UploadMarks(), frames))).toEqual([0, 1, 19]);
});

test.each([10, 100, 10_000])("%d frames a second stay marked, and within a server's limit", (frames) => {
  const marks = new UploadMarks();
  const { idleFrames } = new AbuseMeter(0);
  for (let second = 0; second < 100; second++) {
    const count = upload(marks, frames);
    expect(count).toBeGreaterThan(0);
    expect(idleFrames.consume(count * BUDGETS.settingsCost, second)).toBe(true);
    for (let i = 0; i < count; i++) marks.onAck();
    marks.sweep();
  }
});

test("the largest put has dense marks, and those after a burst are sparse until their response", () => {
  const marks = new UploadMarks();
  const seen = [];
  for (const [streamId, frames] of [
    [1, 96],
    [3, 500],
    [5, 30],
  ]) {
    marks.onRequest(streamId);
    upload(marks, frames, streamId);
    seen.push(marks.isSparse);
  }
  for (const streamId of [1, 3, 5]) {
    marks.onResponse(streamId);
    seen.push(marks.isSparse);
  }
  expect(seen).toEqual([false, true, true, true, true, false]);
});

test("marks that count as dense cross a link of 64 kbit/s within 10 s of each other", () => {
  const marks = new UploadMarks();
  let [gap, longest] = [0, 0];
  for (let frame = 0; frame < 500 && !marks.isSparse; frame++) {
    longest = Math.max(longest, gap);
    gap = upload(marks, 1) === 0 ? gap + BUDGETS.frameBytes : BUDGETS.frameBytes;
  }
  expect(marks.isSparse).toBe(true);
  expect((8 * longest) / 64_000).toBeLessThan(10);
});

test("a stalled peer gets no more than one burst, until it responds", () => {
  const marks = new UploadMarks();
  let count = 0;
  for (let second = 0; second < 100; second++) {
    count += upload(marks, 100);
    marks.sweep();
  }
  expect(count).toBe(BUDGETS.markBurst);
  marks.onResponse(1);
  marks.sweep();
  expect(upload(marks, 1000)).toBe(BUDGETS.marksPerSecond);
});

test.each([
  { to: "an earlier request", streamId: 1, acknowledged: 0 },
  { to: "the upload", streamId: 3, acknowledged: 10 },
  { to: "a request in the middle of the upload", streamId: 5, acknowledged: 0 },
  { to: "a later request", streamId: 7, acknowledged: 10 },
])("the response to $to proves that $acknowledged marks have arrived", ({ streamId, acknowledged }) => {
  const marks = new UploadMarks();
  for (const id of [1, 3]) marks.onRequest(id);
  for (const id of [5, 7]) {
    upload(marks, 5, 3);
    marks.onRequest(id);
  }
  marks.onResponse(streamId);
  expect(marks).toMatchObject({ sent: 10, acknowledged });
});
