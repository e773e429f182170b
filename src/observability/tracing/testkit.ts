// A minimal OpenTelemetry collector for tests. It decodes the spans that it receives and keeps them in
// memory.

import { utf8Text, WireReader } from "#base";
import { RpcListener, RpcServer } from "#rpc";
import { EXPORT_PATH } from "./otlp.js";

export interface ReceivedSpan {
  /** The attributes of the server that created the span. */
  readonly resource: Readonly<Record<string, string | number>>;
  readonly traceId: string;
  readonly parentId: string;
  readonly name: string;
  readonly tookMs: number;
  readonly attributes: Readonly<Record<string, string | number>>;
  /** The error message, or undefined if the call succeeded. */
  readonly error: string | undefined;
}

export class Collector {
  readonly spans: ReceivedSpan[] = [];
  private readonly server = new RpcServer();
  private readonly listener = new RpcListener({ rpc: this.server });

  private constructor() {
    const [, service, method] = EXPORT_PATH.split("/");
    this.server.register(service, method, "unary", (call, message) => {
      for (const [, group] of fieldsOf(message)) this.spans.push(...spansOf(group as Uint8Array));
      call.reply(new Uint8Array(0));
    });
  }

  static async listen(port: number): Promise<Collector> {
    const collector = new Collector();
    await collector.listener.listen({ host: "127.0.0.1", port });
    return collector;
  }

  get address(): string {
    return `127.0.0.1:${this.listener.port}`;
  }

  async close(): Promise<void> {
    await this.listener.close();
    this.server.close();
  }
}

/** Returns the fields of a message in order. Varints become numbers, and everything else stays bytes. */
function fieldsOf(message: Uint8Array): [field: number, value: number | Uint8Array][] {
  const reader = new WireReader(message);
  const fields: [number, number | Uint8Array][] = [];
  while (!reader.done) {
    const tag = reader.tag();
    const start = reader.pos;
    if ((tag & 7) === 0) fields.push([tag >>> 3, reader.int64()]);
    else if ((tag & 7) === 2) fields.push([tag >>> 3, reader.bytes()]);
    else {
      reader.skip(tag);
      fields.push([tag >>> 3, message.slice(start, reader.pos)]);
    }
  }
  return fields;
}

function spansOf(resourceSpans: Uint8Array): ReceivedSpan[] {
  const groups = fieldsOf(resourceSpans);
  const resource = attributesOf(groups.find(([field]) => field === 1)?.[1] as Uint8Array, 1);
  const scopes = groups.filter(([field]) => field === 2).map(([, value]) => fieldsOf(value as Uint8Array));
  const spans = scopes.flat().filter(([field]) => field === 2);
  return spans.map(([, value]) => readSpan(value as Uint8Array, resource));
}

function readSpan(message: Uint8Array, resource: ReceivedSpan["resource"]): ReceivedSpan {
  const fields = new Map(fieldsOf(message));
  const bytes = (field: number): Buffer => Buffer.from((fields.get(field) as Uint8Array | undefined) ?? []);
  const status = new Map(fieldsOf(bytes(15)));
  return {
    resource,
    traceId: bytes(1).toString("hex"),
    parentId: bytes(4).toString("hex"),
    name: bytes(5).toString(),
    tookMs: Number(bytes(8).readBigUInt64LE() - bytes(7).readBigUInt64LE()) / 1e6,
    attributes: attributesOf(message, 9),
    error: status.get(3) === 2 ? utf8Text(status.get(2) as Uint8Array) : undefined,
  };
}

function attributesOf(message: Uint8Array, field: number): Record<string, string | number> {
  const pairs = fieldsOf(message).filter(([number]) => number === field);
  return Object.fromEntries(
    pairs.map(([, pair]) => {
      const [[, key], [, any]] = fieldsOf(pair as Uint8Array);
      const [[, value]] = fieldsOf(any as Uint8Array);
      return [utf8Text(key as Uint8Array), typeof value === "number" ? value : utf8Text(value)];
    }),
  );
}
