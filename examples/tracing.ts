// Tracing: records every unary call to etcd as an OpenTelemetry span. The trace continues in the server if it
// runs with --enable-distributed-tracing. Set up the OpenTelemetry SDK before this example starts:
//
//   ETCD=127.0.0.1:2379 node --import ./your-opentelemetry.js examples/tracing.ts

import { subscribe } from "node:diagnostics_channel";
import { context, propagation, type Span, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { Client, type ObservedCall } from "etcd-ts";

const tracer = trace.getTracer("etcd-ts");
const spans = new WeakMap<object, Span>();

subscribe("etcd-ts:call:start", (message) => {
  const { method, metadata } = message as ObservedCall;
  const span = tracer.startSpan(method.slice(1), { kind: SpanKind.CLIENT });
  spans.set(message as object, span);
  propagation.inject(trace.setSpan(context.active(), span), metadata);
});

subscribe("etcd-ts:call", (message) => {
  const { endpoint, error } = message as ObservedCall;
  const span = spans.get(message as object);
  if (endpoint !== undefined) span?.setAttribute("server.address", endpoint);
  if (error !== undefined) span?.setStatus({ code: SpanStatusCode.ERROR, message: String(error) });
  span?.end();
});

const client = new Client({ endpoints: (process.env["ETCD"] ?? "127.0.0.1:2379").split(",") });
await client.kv.put("traced", "yes");
console.log((await client.namespace("").get("traced")) ?? "no");
client.close();
