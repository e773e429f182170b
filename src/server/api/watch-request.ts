// Decodes the WatchRequests that clients send on a watch stream. The decoder is written by hand for speed,
// because a client that starts up may send thousands of create requests.

import { EMPTY_BYTES, WireReader } from "#base";
import type { WatchSpec } from "#mvcc";
import { rpcpb } from "#proto";
import { decodeId } from "./call.js";

export class CreateRequest implements WatchSpec {
  key: Uint8Array = EMPTY_BYTES;
  rangeEnd: Uint8Array = EMPTY_BYTES;
  startRevision = 0;
  noPut = false;
  noDelete = false;
  prevKv = false;
  progressNotify = false;
  fragment = false;
  watchId = 0n;
}

/** A watcher to create, the ID of a watcher to cancel, a progress request, or an empty request. */
export type WatchRequest = CreateRequest | bigint | "progress" | undefined;

/** The keys of a returned create request are views of `message`. @throws WireError */
export function decodeWatchRequest(message: Uint8Array): WatchRequest {
  const r = new WireReader(message);
  let request: WatchRequest;
  while (!r.done) {
    const tag = r.tag();
    if (tag === 0x0a) request = readCreate(new WireReader(r.bytes()));
    else if (tag === 0x12) request = decodeId(r.bytes());
    else if (tag === 0x1a) request = readProgress(new WireReader(r.bytes()));
    else r.skip(tag);
  }
  return request;
}

function readCreate(r: WireReader): CreateRequest {
  const request = new CreateRequest();
  while (!r.done) {
    const tag = r.tag();
    if (tag === 0x0a) request.key = r.bytes();
    else if (tag === 0x12) request.rangeEnd = r.bytes();
    else if (tag === 0x18) request.startRevision = r.int64();
    else if (tag === 0x20) request.progressNotify = r.bool();
    else if (tag === 0x28) addFilter(request, r.int32());
    else if (tag === 0x2a)
      for (const packed = new WireReader(r.bytes()); !packed.done;) addFilter(request, packed.int32());
    else if (tag === 0x30) request.prevKv = r.bool();
    else if (tag === 0x38) request.watchId = r.bigInt64();
    else if (tag === 0x40) request.fragment = r.bool();
    else r.skip(tag);
  }
  return request;
}

function addFilter(request: CreateRequest, filter: number): void {
  if (filter === rpcpb.WatchCreateRequest_FilterType.NOPUT) request.noPut = true;
  if (filter === rpcpb.WatchCreateRequest_FilterType.NODELETE) request.noDelete = true;
}

/** The message has no fields yet. */
function readProgress(r: WireReader): "progress" {
  while (!r.done) r.skip(r.tag());
  return "progress";
}
