// What a data directory knows about its history, and the JSON in which it is stored and sent. The same record
// is the content of `member/history.json`, a header of every request to a peer, and part of the response to
// a poll. The database has a copy of the history alone, so that every backup carries it.

import { utf8, utf8Text } from "#base";
import { HISTORY_CAUSES, type History, isObject } from "#cluster";
import type { Backend, MemberId } from "#proto";
import { arrayOf, decode, encode, id, objectOf, oneOf, type Reader, text } from "../json.js";

/** The key of the history in the bucket `meta`. */
export const HISTORY_KEY = "etcdTsHistory";

/** The `directory` of data that an earlier release or the Go etcd has created. */
export const UPGRADED = "upgraded";
/** The `base` of a log that began with an empty database. */
export const EMPTY_BASE = "an empty database";

export interface HistoryRecord {
  readonly clusterId: bigint;
  readonly memberId: MemberId;
  /** Identifies this data directory: random digits, `UPGRADED`, or empty if that is unknown. */
  readonly directory: string;
  /** Describes the data with which the log began. Empty unless this directory has seen that beginning. */
  readonly base: string;
  /** Null until the cluster has created one. */
  readonly history: History | null;
  /** The data directories that the members had when `history` was created. */
  readonly directories: readonly Pick<HistoryRecord, "memberId" | "directory">[];
}

const historyId: Reader<string> = (value) =>
  typeof value === "string" && /^[0-9a-f]{16}$/.test(value) ? value : undefined;

const requiredFields = objectOf<Omit<History, "parentIndex">>({
  id: historyId,
  ancestors: arrayOf(historyId),
  cause: oneOf(...HISTORY_CAUSES),
  createdMs: (value) => (typeof value === "number" ? value : undefined),
});

const history: Reader<History> = (value) => {
  const required = requiredFields(value);
  const parentIndex = isObject(value) ? value["parentIndex"] : undefined;
  return required && typeof parentIndex === "number" ? { ...required, parentIndex } : required;
};

const record = objectOf<HistoryRecord>({
  clusterId: id,
  memberId: id,
  directory: text,
  base: text,
  history: (value) => (value === null ? null : history(value)),
  directories: arrayOf(objectOf({ memberId: id, directory: text })),
});

/** Returns undefined if the JSON is not a record. */
export function parseRecord(json: string): HistoryRecord | undefined {
  return decode(json, record);
}

/** Returns the value of `HISTORY_KEY`. */
export function historyBytes(value: History): Uint8Array {
  return utf8(encode(value));
}

/** Parses the value of `HISTORY_KEY`. Returns null if it is missing or malformed. */
export function parseHistory(value: Uint8Array | undefined): History | null {
  return (value && decode(utf8Text(value), history)) ?? null;
}

/**
 * Returns the history that a database carries. Between a restore and the creation of the new ID, that is
 * still the backup's.
 */
export function historyOfDatabase(backend: Pick<Backend, "get">): History | null {
  return parseHistory(backend.get("meta", utf8(HISTORY_KEY)));
}

export function writeHistoryToDatabase(backend: Pick<Backend, "put">, value: History): void {
  backend.put("meta", utf8(HISTORY_KEY), historyBytes(value));
}
