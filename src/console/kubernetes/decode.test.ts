// testdata/objects.json has the bytes that kube-apiserver 1.34 stored for some objects, and the JSON that it served.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { present, presentPair, previewOf } from "../data/values.js";
import { decode } from "./decode.js";

const OBJECTS = JSON.parse(readFileSync(new URL("testdata/objects.json", import.meta.url), "utf8"));
const SECRET = atob(OBJECTS.find(({ served }) => served.kind === "Secret").stored);
const PASSWORD = /hunter2|aHVudGVyMg/;

test.each(OBJECTS)(
  "a stored $served.kind has the fields that the API server serves",
  ({ stored, served }) => {
    const decoded = parse(decode(atob(stored), true).yaml, { version: "1.1" });
    const { resourceVersion: _, ...metadata } = served.metadata;
    expect(decoded).toMatchObject({ ...served, metadata });
    const withoutZeros = (object) =>
      JSON.parse(JSON.stringify(object, (_, value) => (value === 0 || value === false ? undefined : value)));
    expect(withoutZeros(decoded)).toEqual(withoutZeros({ ...served, metadata }));
  },
);

test("a Secret's data is hidden in every form until it is revealed", () => {
  const json = JSON.stringify(OBJECTS.find(({ served }) => served.kind === "Secret").served);
  for (const value of [SECRET, json]) {
    const other = value.replaceAll("hunter2", "hunter3");
    for (const isStored of [false, true]) {
      const shown = presentPair("k", [value, other], { isStored, isRevealed: false }, decode);
      expect(shown.map(({ text }) => text).join()).not.toMatch(/hunter|aHVudGVy/);
      expect(shown[0]).toMatchObject({ isHidden: true, text: expect.stringContaining("(hidden)") });
    }
    expect(previewOf(value)).toMatch(/^Kubernetes Secret, /);
    expect(present("k", value, { isStored: false, isRevealed: true }, decode).text).toMatch(PASSWORD);
  }
  expect(present("k", SECRET.slice(0, -30), { isStored: false, isRevealed: false }, decode).text).toBe("");
});

test("what cannot be decoded is said, and an unknown field is kept", () => {
  const shown = (value) => present("k", value, { isStored: false, isRevealed: false }, decode);
  expect(shown("k8s:enc:aescbc:v1:key1:\x01\xff").note).toContain(
    "has encrypted this value (aescbc:v1:key1)",
  );
  expect(shown("k8s\0\n\x0b\n\x02v1\x12\x05Gizmo").note).toContain("does not know the fields of v1 Gizmo");
  expect(shown("k8s\0\n\x09\n\x02v1\x12\x03Pod\x12\x02\x78\x07").text).toContain("(field 15):\n- 7");
});
