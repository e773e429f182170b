// Works out which member is behind each endpoint that `etcdctl doctor` or the web console has probed.
// Normally the member list says who the members are. With authentication enabled, reading it takes a login
// and therefore a quorum; without one, the members are inferred from the peers that each endpoint reports in
// its metrics.

import { figureOf, type MemberFacts, reportedVoters, samplesOf } from "./facts.js";
import { tlsFailureOf } from "./tls-failures.js";

/** An endpoint's response, or the reason why there was none. */
export interface EndpointResponse extends Omit<MemberFacts, keyof Listed | "isUnstarted" | "hash"> {
  /** The hexadecimal id of the member that is expected at this endpoint. */
  readonly id?: string;
}

/** An entry of the member list. A member without a name has never started. */
export type Listed = Pick<MemberFacts, "id" | "name" | "clientUrls" | "peerUrls" | "isLearner">;

export const WRONG_MEMBER =
  "its URL leads to another member: pass each member's own address with --endpoints";

export function noResponse(endpoint: string, failure: string): EndpointResponse {
  return { endpoint, failure, metrics: {}, clockAheadMs: 0 };
}

/**
 * Adds the result of a linearizable read. A member that served it counts as responding, even without metrics.
 * A TLS failure is the exception: the read may have used an older connection, but no new client can connect.
 */
export function withRead<T extends EndpointResponse>(response: T, readFailure: string | undefined): T {
  if (response.failure === "" || readFailure !== "" || tlsFailureOf(response) !== undefined)
    return { ...response, readFailure };
  return { ...response, readFailure, failure: "", metricsFailure: response.failure };
}

/** The id that the endpoint reports comes first, because a URL such as localhost can lead to any member. */
export function idOf({ id = "", metrics }: EndpointResponse): string {
  return metrics.etcd_server_id?.[0]?.labels.server_id ?? id;
}

/** The response of a listed member; undefined if none of its endpoints was contacted. */
export function responseOf(
  { id, clientUrls }: Listed,
  responses: readonly EndpointResponse[],
): EndpointResponse | undefined {
  const addresses = clientUrls.map(withoutScheme);
  return (
    responses.find((response) => idOf(response) === id && response.failure === "") ??
    responses.find((response) => idOf(response) === id) ??
    responses.find(
      (response) => idOf(response) === "" && addresses.includes(withoutScheme(response.endpoint)),
    )
  );
}

export function listedMembers(
  listed: readonly Listed[],
  responses: readonly EndpointResponse[],
): MemberFacts[] {
  return listed.map((one) => {
    const wasProbed = responses.some(({ id }) => id === one.id);
    const response = responseOf(one, responses) ?? noResponse("", wasProbed ? WRONG_MEMBER : UNKNOWN.failure);
    return { ...response, ...one, isUnstarted: one.name === "" };
  });
}

/** Infers the members without a member list. They have ids, but no names. */
export function unlistedMembers(responses: readonly EndpointResponse[]): MemberFacts[] {
  const asked = responses.map((response): MemberFacts => {
    const isLearner = response.metrics.etcd_server_is_learner?.[0]?.value === 1;
    return { ...UNKNOWN, ...response, id: idOf(response), isLearner };
  });
  const peers = asked.flatMap((one) => samplesOf(one, "etcd_network_known_peers"));
  const known = [...new Set(peers.map(({ labels }) => labels.Remote))];
  // An endpoint whose id no peer knows belongs to a member that has been removed.
  const members = asked.filter(({ id }) => id === "" || known.length === 0 || known.includes(id));
  // Lists of endpoints rarely include learners, so silent endpoints stand for the missing voters first.
  const voters = reportedVoters(asked);
  const missing = [...new Set([...voters, ...known])].filter((id) => !members.some((one) => one.id === id));
  const nameless = members.filter(({ id }) => id === "");
  const identified = (one: MemberFacts, id: string): MemberFacts => ({
    ...one,
    id,
    isLearner: !voters.includes(id),
  });
  // A silent endpoint can be matched to an id only if there is exactly one of each.
  if (missing.length === 1 && nameless.length === 1)
    return members.map((one) => (one === nameless[0] ? identified(one, missing[0]) : one));
  return [...members, ...missing.slice(nameless.length).map((id) => identified(UNKNOWN, id))];
}

/** The endpoints that responded, but are none of the members. A clone shows by its start time. */
export function strangersAmong(
  responses: readonly EndpointResponse[],
  members: readonly MemberFacts[],
): MemberFacts[] {
  const isMember = (response: EndpointResponse): boolean => {
    const member = members.find(({ id }) => id === idOf(response));
    if (member === undefined) return false;
    const [own, other] = [member, response].map((one) => figureOf(one, "process_start_time_seconds"));
    return own === undefined || other === undefined || own === other;
  };
  const strangers = responses.filter((one) => one.failure === "" && idOf(one) !== "" && !isMember(one));
  return strangers.map((one) => ({ ...UNKNOWN, ...one, id: idOf(one) }));
}

const UNKNOWN: MemberFacts = {
  ...noResponse("", "its endpoint is unknown"),
  id: "",
  name: "",
  clientUrls: [],
  peerUrls: [],
  isLearner: false,
  isUnstarted: false,
};

export function withoutScheme(url: string): string {
  return url.replace(/^\w+:\/\//, "");
}
