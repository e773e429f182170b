// `etcdctl lease grant`, `revoke`, `timetolive`, `list` and `keep-alive`. A lease has a TTL, and the keys
// attached to it are deleted when it expires or is revoked. Each subcommand reproduces etcd's output formats
// and exit codes.

import { create, type DescMessage, fromBinary } from "@bufbuild/protobuf";
import { badArgs, EMPTY_BYTES, ExitCode, quoteBytes, utf8, WireReader } from "#base";
import type { KeepAliveResponse } from "#client";
import { headerMessage, rpcpb } from "#proto";
import { flag, parsed, parseInt64 } from "../../flags/index.js";
import { EncodedJson, flatJson } from "../../print/go-json.js";
import { field, leaseField, leaseHex, type Output } from "../../print/index.js";
import type { Context, CtlCommand } from "../context.js";
import { exitOnFailure } from "../failure.js";
import { parseLeaseId } from "./ids.js";

const METHOD = rpcpb.Lease.method;
const TAG_HEADER = 0x0a;
const TAG_LEASES = 0x12;
const TAG_ID = 0x08;

export const LEASE: CtlCommand = {
  args: "<subcommand>",
  children: [
    {
      name: "grant",
      args: "<ttl>",
      short: "Creates a lease with a TTL in seconds, and prints its ID",
      run: grant,
    },
    { name: "revoke", args: "<leaseID>", short: "Ends a lease now, which deletes its keys", run: revoke },
    {
      name: "timetolive",
      args: "<leaseID> [options]",
      short: "Shows a lease's TTL, and how much of it remains",
      flags: [flag("keys", false, "also list the lease's keys")],
      run: timeToLive,
    },
    { name: "list", short: "Shows the IDs of all leases", run: list },
    {
      name: "keep-alive",
      args: "[options] <leaseID>",
      short: "Renews a lease until it is interrupted",
      flags: [flag("once", false, "renew the lease one time, and exit")],
      run: keepAlive,
    },
  ],
};

async function grant(context: Context): Promise<Output> {
  const ttl = context.only("lease grant command needs TTL argument");
  const TTL = parsed(ttl, parseInt64, (reason) => badArgs(`bad TTL (${reason})`));
  const call = context.call(await context.client(), METHOD.leaseGrant, { TTL });
  const response = await exitOnFailure(ExitCode.Error, call, (text) => `failed to grant lease (${text})`);
  const text = `lease ${leaseHex(response.ID)} granted with TTL(${response.TTL}s)\n`;
  return leaseOutput(context, METHOD.leaseGrant.output, response, text, { Error: response.error });
}

async function revoke(context: Context): Promise<Output> {
  const id = parseLeaseId(context.only("lease revoke command needs 1 argument"));
  const call = context.call(await context.client(), METHOD.leaseRevoke, { ID: id });
  const message = await exitOnFailure(ExitCode.Error, call, (text) => `failed to revoke lease (${text})`);
  const text = `lease ${leaseHex(id)} revoked\n`;
  return { kind: "custom", schema: METHOD.leaseRevoke.output, message, text, fields: [] };
}

async function timeToLive(context: Context): Promise<Output> {
  const lease = context.only("lease timetolive command needs lease ID as argument");
  const client = await context.client();
  const keys = context.flags.bool("keys");
  const call = client.call(METHOD.leaseTimeToLive, { ID: parseLeaseId(lease), keys });
  const message = await exitOnFailure(ExitCode.BadConnection, call);
  const { header, ID, TTL, grantedTTL } = message;
  return {
    kind: "custom",
    schema: METHOD.leaseTimeToLive.output,
    message,
    text: timeToLiveText(message, keys),
    fields: [
      leaseField("ID", ID, context.flags.bool("hex")),
      field("TTL", TTL),
      field("GrantedTTL", grantedTTL),
      ...message.keys.map((key) => field("Key", quoteBytes(key))),
    ],
    json: () => {
      const attached = message.keys.length > 0 ? message.keys : null;
      return flatJson(header, { id: ID, ttl: TTL, "granted-ttl": grantedTTL, keys: attached });
    },
  };
}

function timeToLiveText(r: rpcpb.LeaseTimeToLiveResponse, withKeys: boolean): Uint8Array {
  const lease = `lease ${leaseHex(r.ID)}`;
  if (r.grantedTTL === 0n && r.TTL === -1n) return utf8(`${lease} already expired\n`);
  const times = utf8(`${lease} granted with TTL(${r.grantedTTL}s), remaining(${r.TTL}s)`);
  if (!withKeys) return Buffer.concat([times, utf8("\n")]);
  const keys = r.keys.flatMap((key, i) => (i === 0 ? [key] : [utf8(" "), key]));
  return Buffer.concat([times, utf8(", attached keys(["), ...keys, utf8("])\n")]);
}

async function list(context: Context): Promise<Output> {
  const call = (await context.client()).forward("/etcdserverpb.Lease/LeaseLeases", EMPTY_BYTES);
  const message = await exitOnFailure(ExitCode.BadConnection, call.then(decodeLeases));
  const { header, leases } = message;
  return {
    kind: "custom",
    schema: METHOD.leaseLeases.output,
    message,
    get text() {
      return [`found ${leases.length} leases`, ...leases.map(({ ID }) => leaseHex(ID)), ""].join("\n");
    },
    get fields() {
      const isHex = context.flags.bool("hex");
      return leases.map(({ ID }) => leaseField("ID", ID, isHex));
    },
    json: () =>
      flatJson(header, { leases: new EncodedJson(`[${leases.map(({ ID }) => `{"id":${ID}}`).join()}]`) }),
  };
}

/** The generated decoder would take most of the command's time when there are many leases. */
function decodeLeases(bytes: Uint8Array): rpcpb.LeaseLeasesResponse {
  const response = create(rpcpb.LeaseLeasesResponseSchema);
  const [outer, inner] = [new WireReader(bytes), new WireReader()];
  while (!outer.done) {
    const tag = outer.tag();
    if (tag === TAG_HEADER) response.header = fromBinary(rpcpb.ResponseHeaderSchema, outer.bytes());
    else if (tag === TAG_LEASES) {
      const end = outer.delimited();
      inner.reset(bytes, outer.pos, end);
      outer.pos = end;
      const ID = inner.tag() === TAG_ID ? inner.bigInt64() : 0n;
      response.leases.push({ $typeName: "etcdserverpb.LeaseStatus", ID });
    } else outer.skip(tag);
  }
  return response;
}

async function keepAlive(context: Context): Promise<Output | undefined> {
  const id = parseLeaseId(context.only("lease keep-alive command needs lease ID as argument"));
  const client = await context.client();
  if (context.flags.bool("once")) {
    const response = await exitOnFailure(ExitCode.BadConnection, client.lease.keepAliveOnce(id));
    return renewal(context, response);
  }
  for await (const response of client.lease.keepAlive(id)) await context.print(renewal(context, response));
  if (context.isSimple) context.streams.out(`lease ${leaseHex(id)} expired or revoked.\n`);
  return undefined;
}

function renewal(context: Context, { header, id, ttl }: KeepAliveResponse): Output {
  const schema = METHOD.leaseKeepAlive.output;
  const message = create(schema, { header: headerMessage(header), ID: id, TTL: BigInt(ttl) });
  return leaseOutput(context, schema, message, `lease ${leaseHex(id)} keepalived with TTL(${ttl})\n`);
}

/** Builds the output for a lease that was granted or renewed. */
function leaseOutput(
  { flags }: Context,
  schema: DescMessage,
  message: rpcpb.LeaseGrantResponse | rpcpb.LeaseKeepAliveResponse,
  text: string,
  more: Readonly<Record<string, string>> = {},
): Output {
  const { header, ID, TTL } = message;
  const fields = [leaseField("ID", ID, flags.bool("hex")), field("TTL", TTL)];
  const json = () => flatJson(header, { ID, TTL, ...more });
  return { kind: "custom", schema, message, text, fields, json };
}
