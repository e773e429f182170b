// The output format `--write-out=fields`, which prints one `"Name" : value` per line. It is meant for scripts
// that have no JSON parser, so the names and their order match etcd's.

import { fromBinary } from "@bufbuild/protobuf";
import { hexId, quoteBytes, quoteText } from "#base";
import { mvccpb, rpcpb } from "#proto";
import { field as f, leaseField } from "./go-format.js";
import { type Output, type RangeOutput, type Streams, unsupported } from "./output.js";
import { pairBatches, withoutPairs, writeEach } from "./range-parts.js";

export async function printFields(output: Output, streams: Streams, hex: boolean): Promise<void> {
  const header = (message: { header?: rpcpb.ResponseHeader }): string[] => headerFields(message.header, hex);
  const keyValue = (prefix: string, kv: mvccpb.KeyValue | undefined): string[] =>
    kv === undefined
      ? []
      : [
          f(`${prefix}Key`, quoteBytes(kv.key)),
          f(`${prefix}CreateRevision`, kv.createRevision),
          f(`${prefix}ModRevision`, kv.modRevision),
          f(`${prefix}Version`, kv.version),
          f(`${prefix}Value`, quoteBytes(kv.value)),
          leaseField(`${prefix}Lease`, kv.lease, hex),
        ];
  const pairs = (r: rpcpb.RangeResponse): string[] => r.kvs.flatMap((kv) => keyValue("", kv));
  const totals = (r: rpcpb.RangeResponse): string[] => [f("More", r.more), f("Count", r.count)];
  const get = (r: rpcpb.RangeResponse): string[] => [...header(r), ...pairs(r), ...totals(r)];
  function* rangePieces({ responses }: RangeOutput): Generator<string> {
    const rest = fromBinary(rpcpb.RangeResponseSchema, withoutPairs(responses));
    yield textOf(header(rest));
    for (const batch of pairBatches(responses))
      yield textOf(pairs(fromBinary(rpcpb.RangeResponseSchema, batch)));
    yield textOf(totals(rest));
  }
  if (output.kind === "get") return writeEach(streams, rangePieces(output));
  const put = (r: rpcpb.PutResponse): string[] => [...header(r), ...keyValue("Prev", r.prevKv)];
  const del = (r: rpcpb.DeleteRangeResponse): string[] => [
    ...header(r),
    f("Deleted", r.deleted),
    ...r.prevKvs.flatMap((kv) => keyValue("Prev", kv)),
  ];
  const txn = (r: rpcpb.TxnResponse): string[] => {
    const results = r.responses.flatMap(({ response }) => {
      if (response.case === "responseDeleteRange") return del(response.value);
      if (response.case === "responsePut") return put(response.value);
      if (response.case === "responseRange") return get(response.value);
      return [f("Unknown", quoteText(String(response.case)))];
    });
    return [...header(r), f("Succeeded", r.succeeded), ...results];
  };
  const watch = (r: rpcpb.WatchResponse): string[] => [
    ...header(r),
    ...r.events.flatMap(({ type, prevKv, kv }) => [
      f("Type", mvccpb.Event_EventType[type]),
      ...keyValue("Prev", prevKv),
      ...keyValue("", kv),
    ]),
  ];
  const lines = (): readonly string[] => {
    switch (output.kind) {
      case "put":
        return put(fromBinary(rpcpb.PutResponseSchema, output.bytes));
      case "del":
        return del(fromBinary(rpcpb.DeleteRangeResponseSchema, output.bytes));
      case "txn":
        return txn(fromBinary(rpcpb.TxnResponseSchema, output.bytes));
      case "watch":
        return watch(output.response);
      case "custom": {
        const { message, fields } = output;
        if (fields === undefined) throw unsupported("fields");
        return message === undefined ? fields : [...header(message), ...fields];
      }
    }
  };
  streams.out(textOf(lines()));
}

function textOf(lines: readonly string[]): string {
  return [...lines, ""].join("\n");
}

export function headerFields(header: rpcpb.ResponseHeader | undefined, hex: boolean): string[] {
  const { clusterId = 0n, memberId = 0n, revision = 0n, raftTerm = 0n } = header ?? {};
  return [
    f("ClusterID", hex ? hexId(clusterId) : clusterId),
    f("MemberID", hex ? hexId(memberId) : memberId),
    ...(revision > 0n ? [f("Revision", revision)] : []),
    f("RaftTerm", raftTerm),
  ];
}
