// Tests the names of labels, and what a listing of them says about backups and archives.

import { expect, test } from "vitest";
import {
  archiveLabelPath,
  backupLabelPath,
  divergedLabelPath,
  historyLabelPath,
  indexOfBackup,
  labelsOf,
  lineageOf,
  lineageOfArchive,
  lineageOfBackup,
  NO_LABELS,
} from "./labels.js";

const [A, B] = ["a".repeat(16), "b".repeat(16)];
const BACKUP = "etcd-c-20260102T030405Z.db";
const HISTORY = historyLabelPath("c", { id: B, cause: "force-new-cluster", createdMs: 7, ancestors: [A] });
const labelOf = (id: string | undefined): string =>
  backupLabelPath({ backup: `${BACKUP}.age`, id, spanMs: 3000, nonce: "1f" });

test("the names of labels are those of the format", () => {
  expect([HISTORY, labelOf(B), labelOf(undefined)]).toEqual([
    `.histories/history-c-${B}-force-new-cluster-7-${A}`,
    `.histories/backup-c-20260102T030405Z-${B}-3000-1f`,
    ".histories/backup-c-20260102T030405Z-none-3000-1f",
  ]);
});

test("a label has the index of its backup, or says that a file has diverged", () => {
  const indexed = backupLabelPath({ backup: BACKUP, id: B, spanMs: 3000, nonce: "1f", index: 12 });
  const diverged = divergedLabelPath("c", "000001-new-bbbbbbbb");
  expect([indexed, diverged]).toEqual([`${labelOf(B)}-12`, ".histories/diverged-c-000001-new-bbbbbbbb"]);
  expect(labelsOf([`${indexed}.gz`, `${diverged}.gz`])).toMatchObject({
    backups: [{ nonce: "1f", index: 12 }],
    diverged: [{ name: "000001-new-bbbbbbbb" }],
  });
});

test.each(["", ".gz"])("a backup has its history when all files have the suffix '%s'", (suffix) => {
  const labels = labelsOf([HISTORY, labelOf(B), labelOf(undefined)].map((path) => path + suffix));
  expect(lineageOfBackup(labels, BACKUP + suffix)).toEqual({ id: B, ancestors: [A] });
});

test("a backup without a label, or with labels of two histories, has no known history", () => {
  for (const paths of [[], [labelOf(undefined)], [labelOf(A), labelOf(B)]])
    expect(lineageOfBackup(labelsOf(paths), BACKUP)).toBeUndefined();
});

test("a directory of the archive has the history in its name or in its label", () => {
  const label = archiveLabelPath({ clusterId: "c", directory: "000001-new-12345678", id: A });
  const labels = labelsOf([HISTORY, label]);
  const directories = ["000001-new-12345678", "000002-gap-bbbbbbbb", "000003-new-87654321"];
  expect(directories.map((name) => lineageOfArchive(labels, "c", name)?.id)).toEqual([A, B, undefined]);
  expect(lineageOfArchive(labels, "d", directories[0])).toBeUndefined();
});

test("ancestors that do not fit into one name are found through the labels of the others", () => {
  const ids = Array.from({ length: 65 }, (_, i) => i.toString(16).padStart(16, "0"));
  const origin = { cause: "force-new-cluster", createdMs: 2e12 };
  const paths = ids.map((id, i) => historyLabelPath(A, { ...origin, id, ancestors: ids.slice(i + 1) }));
  expect(paths[0].length).toBeLessThan(255);
  expect(lineageOf(labelsOf(paths), ids[0]).ancestors).toEqual(ids.slice(1));
});

const ONE_OF_EACH = [
  `history-c1-${B}-restore-17-${A}`,
  `backup-c1-20260102T030405Z-${B}-3000-1f-12`,
  `archive-c1-000001-new-12345678-${A}`,
  "diverged-c1-000001-new-12345678",
];

test.each(["", ".gz"])("every kind of label is parsed from its name with the suffix '%s'", (suffix) => {
  const paths = ONE_OF_EACH.map((name) => `.histories/${name}${suffix}`);
  const [history, backup, archive, diverged] = paths.map((path) => ({ path, clusterId: "c1" }));
  expect(labelsOf(paths, "c1")).toEqual({
    histories: [{ ...history, id: B, cause: "restore", createdMs: 17, ancestors: [A] }],
    backups: [
      { ...backup, backup: "etcd-c1-20260102T030405Z.db", id: B, spanMs: 3000, nonce: "1f", index: 12 },
    ],
    archives: [{ ...archive, directory: "000001-new-12345678", id: A }],
    diverged: [{ ...diverged, name: "000001-new-12345678" }],
  });
});

test.each([
  ["of another cluster", ".histories/", "d"],
  ["in another directory", "_histories/", "c1"],
  ["with a prefix", ".histories/old-", "c1"],
])("labels %s are ignored", (_, start, clusterId) => {
  expect(
    labelsOf(
      ONE_OF_EACH.map((name) => start + name),
      clusterId,
    ),
  ).toEqual(NO_LABELS);
});

test("a name that continues after the last field is no label", () => {
  expect(labelsOf(ONE_OF_EACH.slice(0, 3).map((name) => `.histories/${name}~`))).toEqual(NO_LABELS);
});

test("the index of a backup is taken from whichever of its labels has one", () => {
  expect(indexOfBackup(labelsOf([labelOf(B)]), BACKUP)).toBeUndefined();
  expect(indexOfBackup(labelsOf([labelOf(B), `${labelOf(undefined)}-12`]), BACKUP)).toBe(12);
});
