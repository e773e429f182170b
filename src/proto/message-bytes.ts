// A helper that encodes a generated protobuf message from its fields. It is separate from operations.ts,
// because loading that file's schemas would add a fifth to the run time of `etcdctl get`.

import { create, type DescMessage, type MessageInitShape, toBinary } from "@bufbuild/protobuf";

/** Encodes the message that `fields` describes. Omitted fields have their defaults. */
export function messageBytes<Desc extends DescMessage>(
  schema: Desc,
  fields: MessageInitShape<Desc>,
): Uint8Array {
  return toBinary(schema, create(schema, fields));
}
