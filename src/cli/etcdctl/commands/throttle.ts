// `etcdctl throttle user`, `address` and `list`, which set, lift and show temporary rate limits for clients.
// A limit is sent to one member and replicated to the others. Only etcd-ts members enforce it, so the command
// warns about every member that does not report.

import { badArgs, ExitCode, ExitError, formatDuration, parseBytes, quoteText } from "#base";
import { EtcdError } from "#client";
import { ANY_CLIENT, type ClientLimit, limitFault, normalAddress, targetOf } from "#fairness";
import { clientspb, StatusCode } from "#proto";
import { flag, SECOND } from "../../flags/index.js";
import { failuresText, limitsTable, ratesText } from "../clients/print.js";
import { MemberReports, type ReportedLimit, UNSUPPORTED } from "../clients/reports.js";
import type { Context, CtlCommand } from "../context.js";

/** How many of each member's busiest clients are searched for the throttled one. */
const SEARCHED_CLIENTS = 100;

const FLAGS = [
  flag("requests", 0, "requests per second on each member (0: no limit)", { type: "uint" }),
  flag("bytes", 0, "bytes of requests and responses per second on each member, such as 2MB (0: no limit)", {
    type: "uint",
    parse: parseBytes,
  }),
  flag("for", 600 * SECOND, "how long the limit lasts", { type: "duration" }),
  flag("lift", false, "remove the limit now"),
];

export const THROTTLE: CtlCommand = {
  args: "<subcommand>",
  long: `Rate-limits a client on all members for a given time. Its calls are delayed, and fail with "too many requests"
only when a thousand of them are waiting. Lease renewals, health checks and maintenance calls are never throttled.
Only root may set limits. "etcdctl top --clients" shows who causes the load, and the server flag --client-limits
sets permanent limits.

$ etcdctl throttle user batch --requests 100 --for 30m
$ etcdctl throttle address 10.0.0.7 --bytes 2MB
$ etcdctl throttle user batch --lift
`,
  children: [
    {
      name: "user",
      args: "<name>",
      short: "Limits a user, or the common name of a certificate",
      flags: FLAGS,
      run: (context) => throttle(context, "user"),
    },
    {
      name: "address",
      args: "<IP address>",
      short: "Limits all connections from an IP address",
      flags: FLAGS,
      run: (context) => throttle(context, "address"),
    },
    { name: "list", short: "Lists the limits in force", run: list },
  ],
};

async function throttle(context: Context, kind: "user" | "address"): Promise<undefined> {
  const { flags, streams } = context;
  const name = context.only(`throttle ${kind} needs one ${kind} as its argument`);
  const isLifted = flags.bool("lift");
  const limit: ClientLimit = {
    user: kind === "user" ? name : "",
    address: kind === "address" ? name : "",
    requestsPerSecond: flags.number("requests"),
    bytesPerSecond: flags.number("bytes"),
  };
  const hasRate = limit.requestsPerSecond + limit.bytesPerSecond > 0;
  if (hasRate === isLifted)
    throw badArgs("give --requests, --bytes or both to set a limit, or --lift alone to remove one");
  const fault = limitFault(limit, !isLifted);
  if (fault !== undefined) throw badArgs(fault);
  const durationMs = isLifted ? 0 : Math.ceil(flags.ms("for"));
  if (!isLifted && durationMs <= 0) throw badArgs("--for must be greater than 0");
  const isJson = await context.wantsJson();
  await propose(context, limit, durationMs);
  const client = `${kind} ${quoteText(name)}`;
  if (isJson) streams.out(`${JSON.stringify({ ...limit, durationMs })}\n`);
  else if (isLifted) streams.out(await liftedText(context, client, limit));
  else
    streams.out(
      `The ${client} is limited to ${ratesText(limit)} per member for ${formatDuration(durationMs * 1e6)}.\n`,
    );
  if (!isLifted) await warnOfGaps(context, client, limit);
}

/** If the call reaches a member that lacks throttles, the endpoints are tried one by one. */
async function propose(context: Context, limit: ClientLimit, durationMs: number): Promise<void> {
  const request = { limit, durationMs: BigInt(durationMs) };
  const endpoints = await context.endpoints();
  const singly = endpoints.length > 1 ? endpoints.map((endpoint) => [endpoint]) : [];
  for (const chosen of [undefined, ...singly]) {
    try {
      await context.call(await context.client(chosen), clientspb.Clients.method.throttle, request);
      return;
    } catch (error) {
      if (!(error instanceof EtcdError && error.code === StatusCode.Unimplemented)) throw error;
    }
  }
  throw new ExitError(
    ExitCode.Error,
    `the member cannot do this: ${UNSUPPORTED}. Choose another with --endpoints`,
  );
}

/** Lifting a throttle leaves a permanent limit for the same client, and a limit for all clients, in force. */
async function liftedText(context: Context, client: string, { user, address }: ClientLimit): Promise<string> {
  const lifted = targetOf({ user, address: normalAddress(address) ?? "" });
  // A member may not have applied the entry yet, and still report the throttle itself.
  const remains = (one: ReportedLimit): boolean =>
    targetOf(one) === lifted ? one.until === undefined : [one.user, one.address].includes(ANY_CLIENT);
  const all = await (await MemberReports.open(context)).fetch(1);
  // The name may be mistyped, and then the throttle that was meant is still in force.
  const throttled = all.flatMap(({ limits }) =>
    limits.filter(({ until }) => until !== undefined).map(targetOf),
  );
  const others = [...new Set(throttled)].filter((target) => target !== lifted);
  if (others.length > 0) context.streams.err(`Other throttles are still in force: ${others.join(", ")}\n`);
  const reports = all.map((report) => ({ ...report, limits: report.limits.filter(remains) }));
  if (reports.every(({ limits }) => limits.length === 0)) return `The ${client} is not throttled any more.\n`;
  return `The ${client} has no throttle of its own any more, but these limits stay in force:\n${limitsTable(reports)}`;
}

/** Lists the members on which the client may still be unlimited, or warns that its name may be mistyped. */
async function warnOfGaps(context: Context, client: string, { user, address }: ClientLimit): Promise<void> {
  const reports = await (await MemberReports.open(context)).fetch(SEARCHED_CLIENTS);
  const clients = reports.flatMap((report) => report.clients);
  const normal = normalAddress(address);
  const isSeen = clients.some((one) => (user === "" ? one.address === normal : one.user === user));
  context.streams.err(failuresText(reports));
  if (isSeen || [user, address].includes(ANY_CLIENT) || reports.some(({ failure }) => failure !== undefined))
    return;
  context.streams.err(
    `No member lists the ${client} among its busiest clients, so the limit may match no client. Check the name with "etcdctl top --clients".\n`,
  );
}

async function list(context: Context): Promise<undefined> {
  context.exactly(0, "throttle list takes no arguments");
  const { streams } = context;
  const isJson = await context.wantsJson();
  const reports = await (await MemberReports.open(context)).fetch(1);
  if (isJson)
    streams.out(
      `${JSON.stringify(reports.map(({ member, failure, limits }) => ({ member, failure, limits })))}\n`,
    );
  else
    streams.out(
      reports.some(({ limits }) => limits.length > 0) ? limitsTable(reports) : "No client is limited.\n",
    );
  streams.err(failuresText(reports));
}
