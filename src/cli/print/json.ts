// The output format `--write-out=json`, which prints one line per result. Most results are the response
// message as Go's encoding/json writes it. A few have their own shape, because etcd's Go client wraps them in
// other structs.

import { mvccpb, rpcpb } from "#proto";
import { type JsonValue, messageJson, toJson } from "./go-json.js";
import { type Output, type Streams, unsupported } from "./output.js";
import { messageOf } from "./protobuf.js";

export function printJson(output: Output, streams: Streams): void {
  streams.out(`${toJson(jsonOf(output))}\n`);
}

function jsonOf(output: Output): JsonValue {
  if (output.kind === "watch") return watchJson(output.response);
  if (output.kind === "custom" && output.json !== undefined) return output.json();
  const found = messageOf(output);
  if (found === undefined) throw unsupported("json");
  return messageJson(found.schema, found.message);
}

function watchJson(r: rpcpb.WatchResponse): JsonValue {
  return {
    Header: r.header && messageJson(rpcpb.ResponseHeaderSchema, r.header),
    Events: r.canceled ? null : r.events.map((event) => messageJson(mvccpb.EventSchema, event)),
    CompactRevision: r.compactRevision,
    Canceled: r.canceled,
    Created: false,
    CancelReason: "",
  };
}
