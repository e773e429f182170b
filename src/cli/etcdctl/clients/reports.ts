// Asks every member which clients it serves and which rate limits it enforces, for `etcdctl top --clients`
// and `etcdctl throttle`. Each member knows only its own clients, so all of them are queried. A member that
// fails, or lacks the feature, is reported as such instead of failing the command.

import type { MessageInitShape } from "@bufbuild/protobuf";
import { ExitCode, ExitError, utf8Text } from "#base";
import { type Client, EtcdError, type Member } from "#client";
import { withoutScheme } from "#diagnosis";
import type { ClientLimit, Rates } from "#fairness";
import { clientspb, StatusCode } from "#proto";
import type { Context } from "../context.js";

export interface Activity extends Rates {
  readonly method: string;
  readonly keyPrefix: string;
}

/** The rates are per second. */
export interface ReportedClient extends Rates {
  readonly user: string;
  readonly address: string;
  readonly connections: number;
  readonly watchers: number;
  readonly leases: number;
  readonly activities: readonly Activity[];
}

export interface ReportedLimit extends ClientLimit {
  /** ISO 8601; undefined for a permanent limit. */
  readonly until: string | undefined;
}

export interface Report {
  /** The member's name, or its id if it has not started yet. */
  readonly member: string;
  /** Why the member has not reported; undefined if it has. */
  readonly failure?: string;
  /** How many clients it has in all. */
  readonly count: number;
  readonly clients: readonly ReportedClient[];
  readonly limits: readonly ReportedLimit[];
}

/** A member's response, or why there is none. */
export type MemberResponse =
  | { readonly member: string; readonly response: clientspb.TopResponse; readonly failure?: undefined }
  | { readonly member: string; readonly response?: undefined; readonly failure: string };

export const UNSUPPORTED = "it is a Go etcd or an older etcd-ts, which neither reports nor throttles clients";

export class MemberReports {
  private constructor(
    private readonly context: Context,
    private readonly client: Client,
    private readonly members: readonly Member[],
  ) {}

  /**
   * Connects to the given endpoints and to those that the members advertise. Behind NAT only the former may
   * work.
   */
  static async open(context: Context): Promise<MemberReports> {
    const given = await context.endpoints();
    const listing = { serializable: true, ...context.timeout };
    const { members } = await (await context.client()).cluster.list(listing);
    const known = given.map(withoutScheme);
    const others = members
      .flatMap(({ clientUrls }) => clientUrls.slice(0, 1))
      .filter((one) => !known.includes(withoutScheme(one)));
    // A member that fails gets a line in the output instead of a log line per attempt.
    const client = await context.client([...given, ...new Set(others)], { onAttemptFailed: undefined });
    return new MemberReports(context, client, members);
  }

  /** One report per member, by name. @throws ExitError if no member reports */
  async fetch(limit: number): Promise<Report[]> {
    return (await this.ask({ limit })).map(({ member, response, failure }) =>
      response === undefined
        ? { member, failure, count: 0, clients: [], limits: [] }
        : reportOf(member, response),
    );
  }

  /** Like `fetch`, with the responses as they are. */
  async ask(request: MessageInitShape<typeof clientspb.TopRequestSchema>): Promise<MemberResponse[]> {
    const { client, context, members } = this;
    const responses = new Map<bigint | undefined, clientspb.TopResponse>();
    const failures = new Map<string, string>();
    const fetchOne = async (endpoint: string): Promise<void> => {
      try {
        const response = await client.call(clientspb.Clients.method.top, request, {
          ...context.timeout,
          endpoint,
        });
        responses.set(response.header?.memberId, response);
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        failures.set(
          withoutScheme(endpoint),
          error.code === StatusCode.Unimplemented ? UNSUPPORTED : error.text,
        );
      }
    };
    await Promise.all(client.endpoints.map(fetchOne));
    if (responses.size === 0)
      throw new ExitError(ExitCode.Error, [...failures].map(([at, why]) => `${at}: ${why}`).join("; "));
    const reports = members.map(({ id, name, clientUrls }): MemberResponse => {
      const member = name || id.toString(16);
      const response = responses.get(id);
      if (response !== undefined) return { member, response };
      const failure = failures.get(withoutScheme(clientUrls[0] ?? "")) ?? "it has no client URL of its own";
      return { member, failure };
    });
    // The gRPC proxy lists only itself, but passes the call on to a member.
    if (reports.every(({ response }) => response === undefined))
      return [...responses].map(([id = 0n, response]) => ({ member: id.toString(16), response }));
    return reports.sort((a, b) => a.member.localeCompare(b.member));
  }
}

function reportOf(member: string, { clients, count, limits }: clientspb.TopResponse): Report {
  return { member, count, clients: clients.map(clientOf), limits: limits.map(limitOf) };
}

function clientOf(client: clientspb.Client): ReportedClient {
  const { user, address, connections, watchers, leases } = client;
  const activities = client.activities.map(({ method, keyPrefix, rates }) => ({
    method,
    keyPrefix: utf8Text(keyPrefix),
    ...ratesOf(rates),
  }));
  return { user, address, connections, watchers, leases, ...ratesOf(client.rates), activities };
}

function ratesOf(rates: Rates | undefined): Rates {
  const { requests = 0, receivedBytes = 0, sentBytes = 0, cpuMs = 0 } = rates ?? {};
  return { requests, receivedBytes, sentBytes, cpuMs };
}

function limitOf({
  user,
  address,
  requestsPerSecond,
  bytesPerSecond,
  expiresMs,
}: clientspb.Limit): ReportedLimit {
  const until = expiresMs === 0n ? undefined : new Date(Number(expiresMs)).toISOString();
  return { user, address, requestsPerSecond, bytesPerSecond, until };
}
