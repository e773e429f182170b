// Converts an encoded protobuf response to proto3 JSON in etcd's style: the schema's field names, 64-bit
// integers as strings, bytes as base64, enums by name, and no zero values (which the encoding already omits).
// The JSON is generated directly from the bytes, because decoding a range of thousands of keys into objects
// first would take several times as long.

import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import { utf8Text, WireReader } from "#base";

/**
 * Large responses are encoded in chunks of this many characters, which take a few milliseconds. Each chunk
 * waits for its client's turn.
 */
export const CHUNK_CHARS = 256 * 1024;

/** Converts a message of moderate size in one step. */
export function messageToJson(schema: DescMessage, bytes: Uint8Array): string {
  return new JsonPrinter(schema, new WireReader(bytes), bytes.length).print();
}

/** A field, with the quoted name that precedes its value in the JSON. */
interface Row {
  readonly field: DescField;
  readonly name: string;
}

const ROWS = new WeakMap<DescMessage, readonly (Row | undefined)[]>();

function rowsOf(schema: DescMessage): readonly (Row | undefined)[] {
  let rows = ROWS.get(schema);
  if (rows === undefined) {
    const byNumber: (Row | undefined)[] = [];
    for (const field of schema.fields) byNumber[field.number] = { field, name: `"${field.name}":` };
    ROWS.set(schema, byNumber);
    rows = byNumber;
  }
  return rows;
}

/** Converts one message to JSON, in chunks if it is large. */
export class JsonPrinter {
  private readonly rows: readonly (Row | undefined)[];
  private isBegun = false;
  private hasFields = false;
  private list: DescField | undefined;

  /** @param end the offset at which the message that starts at the reader's position ends */
  constructor(
    schema: DescMessage,
    private readonly reader: WireReader,
    private readonly end: number,
  ) {
    this.rows = rowsOf(schema);
  }

  get isDone(): boolean {
    return this.isBegun && this.reader.pos >= this.end;
  }

  /** Returns the next chunk. It ends after the first field that takes it beyond `charsMax`. */
  print(charsMax = Number.POSITIVE_INFINITY): string {
    const { reader, end, rows } = this;
    let text = this.isBegun ? "" : "{";
    this.isBegun = true;
    while (reader.pos < end && text.length <= charsMax) {
      const tag = reader.tag();
      const row = rows[tag >>> 3];
      if (row === undefined) reader.skip(tag);
      else text += this.prefixOf(row) + writeValue(row.field, reader);
    }
    if (reader.pos < end) return text;
    return text + (this.list === undefined ? "}" : "]}");
  }

  /**
   * Returns the punctuation and name that precede a value. It assumes that a repeated field's elements are
   * adjacent, as all our encoders write them.
   */
  private prefixOf({ field, name }: Row): string {
    const { list } = this;
    const comma = this.hasFields ? "," : "";
    this.hasFields = true;
    if (list === field) return comma;
    this.list = field.fieldKind === "list" ? field : undefined;
    return (list === undefined ? comma : `]${comma}`) + (this.list === undefined ? name : `${name}[`);
  }
}

function writeValue(field: DescField, reader: WireReader): string {
  if (field.message !== undefined) return new JsonPrinter(field.message, reader, reader.delimited()).print();
  if (field.enum !== undefined) {
    const number = reader.int32();
    const value = field.enum.value[number];
    return value === undefined ? String(number) : `"${value.name}"`;
  }
  switch (field.scalar) {
    case ScalarType.BYTES: {
      const { buffer, byteOffset, length } = reader.bytes();
      return `"${Buffer.from(buffer, byteOffset, length).toString("base64")}"`;
    }
    case ScalarType.STRING:
      return JSON.stringify(utf8Text(reader.bytes()));
    case ScalarType.INT64:
      return `"${reader.bigInt64()}"`;
    case ScalarType.UINT64:
      return `"${reader.bigUint64()}"`;
    case ScalarType.BOOL:
      return String(reader.bool());
    case ScalarType.DOUBLE: {
      const { buf, pos } = reader;
      reader.pos += 8;
      // Responses have only finite ones.
      return String(new DataView(buf.buffer, buf.byteOffset + pos, 8).getFloat64(0, true));
    }
    default:
      // The only other scalar type in responses is uint32.
      return String(reader.uint32());
  }
}
