// Stands in for CoreDNS and kube-proxy. It serves A and PTR records (RFC 1035) from the EndpointSlices that the
// real controller maintains, without a cache. The name of any Service resolves directly to its ready pods.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import type { Api } from "../kubernetes/api.js";
import { GATEWAY } from "../kubernetes/machine.js";

const A = 1;
const PTR = 12;
const HEADER_BYTES = 12;
/** An authoritative response, with recursion desired and available. */
const RESPONSE_FLAGS = 0x8580;
const NXDOMAIN = 3;

interface EndpointSlice {
  readonly metadata: {
    readonly uid: string;
    readonly namespace: string;
    readonly labels: Readonly<Record<string, string>>;
  };
  readonly endpoints:
    | readonly {
        readonly addresses: readonly string[];
        readonly hostname?: string;
        readonly conditions: { readonly ready?: boolean };
      }[]
    | null;
}

interface DnsRecord {
  readonly name: string;
  readonly type: number;
  readonly data: Buffer;
}

export async function startDns(api: Api): Promise<void> {
  const slices = await api.follow<EndpointSlice>("/apis/discovery.k8s.io/v1/endpointslices");
  const socket = createSocket("udp4", (query, { port, address }) => {
    socket.send(respond(query, [...slices.values()].flatMap(recordsOf)), port, address);
  });
  await once(socket.bind(53, GATEWAY), "listening");
}

function recordsOf({ metadata, endpoints }: EndpointSlice): DnsRecord[] {
  const service = `${metadata.labels["kubernetes.io/service-name"]}.${metadata.namespace}.svc.cluster.local`;
  const records: DnsRecord[] = [];
  for (const { addresses, hostname, conditions } of endpoints ?? []) {
    if (!conditions.ready) continue;
    const bytes = addresses[0].split(".").map(Number);
    const data = Buffer.from(bytes);
    records.push({ name: service, type: A, data });
    if (hostname === undefined) continue;
    const name = `${hostname}.${service}`;
    records.push({ name, type: A, data });
    records.push({ name: `${bytes.toReversed().join(".")}.in-addr.arpa`, type: PTR, data: encodeName(name) });
  }
  return records;
}

function respond(query: Buffer, records: readonly DnsRecord[]): Buffer {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (; query[at] > 0; at += 1 + query[at])
    labels.push(query.toString("latin1", at + 1, at + 1 + query[at]));
  const type = query.readUInt16BE(at + 1);
  const named = records.filter(({ name }) => name === labels.join(".").toLowerCase());
  const answers = named.filter((record) => record.type === type);
  const flags = RESPONSE_FLAGS | (named.length === 0 ? NXDOMAIN : 0);
  return Buffer.concat([
    words(query.readUInt16BE(0), flags, 1, answers.length, 0, 0),
    query.subarray(HEADER_BYTES, at + 5),
    // Each answer has a pointer to the question's name, the type, the class IN, a TTL of 0, and its length.
    ...answers.flatMap(({ data }) => [words(0xc000 | HEADER_BYTES, type, 1, 0, 0, data.length), data]),
  ]);
}

function words(...values: number[]): Buffer {
  return Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
}

function encodeName(name: string): Buffer {
  return Buffer.from(`${name}.`.split(".").flatMap((label) => [label.length, ...Buffer.from(label)]));
}
