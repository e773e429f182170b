// The output format `--write-out=json`, which prints one line per result. Most results are the response
// message as Go's encoding/json writes it. A few have their own shape, because etcd's Go client wraps them in
// other structs.

import { fromBinary } from "@bufbuild/protobuf";
import { mvccpb, rpcpb } from "#proto";
import { type JsonValue, messageJson, toJson } from "./go-json.js";
import { type Output, type RangeOutput, type Streams, unsupported } from "./output.js";
import { messageOf } from "./protobuf.js";
import { pairBatches, withoutPairs, writeEach } from "./range-parts.js";

export async function printJson(output: Output, streams: Streams): Promise<void> {
  if (output.kind === "get") return writeEach(streams, rangePieces(output));
  streams.out(`${toJson(jsonOf(output))}\n`);
}

function* rangePieces({ responses }: RangeOutput): Generator<string> {
  const schema = rpcpb.RangeResponseSchema;
  const { header, ...totals } = messageJson(schema, fromBinary(schema, withoutPairs(responses)));
  const [before, after] = [{ header }, totals].map((members) => toJson(members).slice(1, -1));
  yield `{${before}`;
  let hasPairs = false;
  for (const batch of pairBatches(responses)) {
    const pairs = fromBinary(schema, batch).kvs.map((kv) => toJson(messageJson(mvccpb.KeyValueSchema, kv)));
    yield `${hasPairs ? "," : `${before && ","}"kvs":[`}${pairs.join()}`;
    hasPairs = true;
  }
  const comma = after !== "" && (hasPairs || before !== "") ? "," : "";
  yield `${hasPairs ? "]" : ""}${comma}${after}}\n`;
}

function jsonOf(output: Exclude<Output, RangeOutput>): JsonValue {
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
