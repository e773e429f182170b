// Release 0.4.0 wrapped the v2 request that publishes a member in an InternalRaftRequest, on which etcd 3.7
// panics. This file translates such entries for other members.

import { EMPTY_BYTES } from "#base";
import { parseMember } from "#cluster";
import { Entry, EntryType, Operation, ParsedRequest, parseRequest, wrapRequest } from "#proto";
import { decodeV2Request, memberIn, WRAPPED_V2_FIELD } from "../v2-request.js";

/** Where the tag of WRAPPED_V2_FIELD is: behind a header that holds nothing but an id of nine bytes. */
const WRAPPED_V2_TAG_AT = 13;
const WRAPPED_V2_TAG = WRAPPED_V2_FIELD * 8 + 2;

/**
 * False for almost all entries that are not a wrapped v2 request, and never for one that is. Reads one byte.
 */
export function mayBeWrappedV2({ data }: Entry): boolean {
  return data.length > WRAPPED_V2_TAG_AT && data[WRAPPED_V2_TAG_AT] === WRAPPED_V2_TAG;
}

/**
 * For a wrapped v2 request, returns the v3 entry with the same id and effect. Returns any other entry as it
 * is.
 */
export function translateWrappedV2(entry: Entry): Entry {
  const { term, index, type, data } = entry;
  if (type !== EntryType.Normal || !mayBeWrappedV2(entry)) return entry;
  const request = new ParsedRequest();
  parseRequest(data, request);
  if (request.field !== WRAPPED_V2_FIELD) return entry;
  const { path, value } = decodeV2Request(data.subarray(request.start, request.end));
  const memberID = memberIn(path);
  const member = parseMember(value);
  if (memberID === undefined || member === undefined) return entry;
  const operation = Operation.ClusterMemberAttrSet;
  const memberAttributes = { name: member.name, clientUrls: [...member.clientUrls] };
  const body = operation.encode({ memberID, memberAttributes });
  const payload = wrapRequest(
    request.prefix,
    request.counter,
    EMPTY_BYTES,
    operation.field,
    body,
    0,
    body.length,
  );
  return new Entry(term, index, type, payload);
}
