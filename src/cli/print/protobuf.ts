// The output format `--write-out=protobuf`, which writes the encoded response message without any framing.
// Results that are not a single message do not support it.

import { create, type DescMessage, fromBinary, toBinary } from "@bufbuild/protobuf";
import { ExitCode, ExitError } from "#base";
import { rpcpb } from "#proto";
import { type CustomOutput, type Output, type RangeOutput, type Streams, unsupported } from "./output.js";
import { pairBatches, withoutPairs, writeEach } from "./range-parts.js";

const SCHEMAS = {
  put: rpcpb.PutResponseSchema,
  del: rpcpb.DeleteRangeResponseSchema,
  txn: rpcpb.TxnResponseSchema,
} as const;

type ResponseMessage = NonNullable<CustomOutput["message"]>;

/** Returns a result's message and its schema, or undefined if the result is not a single message. */
export function messageOf(
  output: Exclude<Output, RangeOutput>,
): { schema: DescMessage; message: ResponseMessage } | undefined {
  if (output.kind === "watch") return { schema: rpcpb.WatchResponseSchema, message: output.response };
  if (output.kind !== "custom") {
    const schema = SCHEMAS[output.kind];
    return { schema, message: fromBinary(schema, output.bytes) };
  }
  const { schema, message } = output;
  return schema === undefined || message === undefined ? undefined : { schema, message };
}

export async function printProtobuf(output: Output, streams: Streams): Promise<void> {
  if (output.kind === "get") return writeEach(streams, rangePieces(output));
  const found = messageOf(output);
  if (found === undefined) throw unsupported("protobuf");
  streams.out(encoded(found.schema, found.message));
}

function* rangePieces({ responses }: RangeOutput): Generator<Uint8Array> {
  const schema = rpcpb.RangeResponseSchema;
  const { header, ...totals } = fromBinary(schema, withoutPairs(responses));
  yield toBinary(schema, create(schema, { header }));
  for (const batch of pairBatches(responses)) yield toBinary(schema, fromBinary(schema, batch));
  yield toBinary(schema, totals);
}

/**
 * etcd's Go client has its own types for lease responses. Most of them embed the header, so Go's etcdctl
 * encodes only that header, and it fails for the type that embeds none. This function does the same.
 */
function encoded(schema: DescMessage, message: ResponseMessage): Uint8Array {
  const lease = /\.(Lease.*)$/.exec(schema.typeName)?.[1];
  if (lease === undefined) return toBinary(schema, message);
  if (lease === "LeaseRevokeResponse" || message.header === undefined)
    throw new ExitError(ExitCode.BadFeature, `marshal unsupported for type *clientv3.${lease}`);
  return toBinary(rpcpb.ResponseHeaderSchema, message.header);
}
