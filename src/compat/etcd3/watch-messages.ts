// Converts the headers, key-value pairs and watch events of our client to the plain objects that users of the
// npm package etcd3 expect.

import { create } from "@bufbuild/protobuf";
import type { KeyValue, WatchEvent, WatchResponse } from "#client";
import { headerMessage, keyValueMessage, mvccpb, type ResponseHeader, rpcpb } from "#proto";
import { toPlain } from "./messages.js";
import type { IEvent, IKeyValue, IResponseHeader, IWatchResponse } from "./types.js";

export function plainHeader(header: ResponseHeader): IResponseHeader {
  return toPlain(rpcpb.ResponseHeaderSchema, headerMessage(header)) as unknown as IResponseHeader;
}

function plainKeyValue(kv: KeyValue): IKeyValue {
  return toPlain(mvccpb.KeyValueSchema, keyValueMessage(kv)) as unknown as IKeyValue;
}

export function plainEvent({ type, kv, prevKv }: WatchEvent): IEvent {
  const previous = prevKv === undefined ? null : plainKeyValue(prevKv);
  return {
    type: type === "put" ? "Put" : "Delete",
    kv: plainKeyValue(kv),
    prev_kv: previous as IKeyValue, // As in etcd3, this is null unless `withPreviousKV` was used.
  };
}

export function plainWatchResponse(
  { header, created }: Pick<WatchResponse, "header" | "created">,
  events: IEvent[],
  id: string,
): IWatchResponse {
  const message = create(rpcpb.WatchResponseSchema, { header: headerMessage(header), created });
  return { ...toPlain(rpcpb.WatchResponseSchema, message), watch_id: id, events } as IWatchResponse;
}
