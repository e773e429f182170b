// A cluster member and its JSON encoding. etcd uses that encoding in the backend, in the context of a
// configuration change, in the response of the peer endpoint /members, and (split into two parts) in the v2
// store of a snapshot.
//
// Member IDs are 64-bit JSON numbers, which JSON.parse would round. They are therefore quoted before parsing,
// and written into the string directly when encoding.

import type { MemberId } from "#proto";

export interface Member {
  readonly id: MemberId;
  /** Empty until the member has started and published itself. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** Returns true if the member has started at least once, which is when it publishes its name. */
export function isStarted(member: Member): boolean {
  return member.name !== "";
}

export { hexId } from "#base";

/** Encodes JSON as Go does, which also escapes <, > and &. */
export function goJson(value: unknown): string {
  return JSON.stringify(value).replace(/[<>&\u2028\u2029]/g, (char) => {
    return `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

/** Encodes the attributes that configuration changes set: {"peerURLs":[…],"isLearner":true}. */
export function raftAttributesJson(member: Member): string {
  return goJson({ peerURLs: member.peerUrls, isLearner: member.isLearner || undefined });
}

/** Encodes the attributes that the member publishes itself: {"name":…,"clientURLs":[…]}. */
export function attributesJson(member: Pick<Member, "name" | "clientUrls">): string {
  return goJson({
    name: member.name || undefined,
    clientURLs: member.clientUrls.length > 0 ? member.clientUrls : undefined,
  });
}

/**
 * Encodes {"id":…,"peerURLs":[…],"isLearner":true,"name":…,"clientURLs":[…]}. The last three fields are
 * omitted if they are empty or false.
 */
export function memberJson(member: Member): string {
  const rest = attributesJson(member).slice(1, -1);
  return `{"id":${member.id},${raftAttributesJson(member).slice(1, -1)}${rest === "" ? "" : `,${rest}`}}`;
}

/** Returns the response to a peer's `/members`. */
export function membersJson(members: readonly Member[]): string {
  return `[${members.map(memberJson).join(",")}]`;
}

/**
 * Parses a member, using defaults for missing fields. Returns undefined if the string is not a JSON object.
 */
export function parseMember(text: string): Member | undefined {
  const fields = parseObject(withTextIds(text));
  return fields === undefined ? undefined : memberOf(fields);
}

/** Parses the response of `/members`. Returns undefined if it is not a JSON array of objects. */
export function parseMembers(text: string): Member[] | undefined {
  const list = parseJson(withTextIds(text));
  return Array.isArray(list) && list.every(isObject) ? list.map(memberOf) : undefined;
}

/**
 * Turns numeric IDs into strings. Quotes inside a JSON string are escaped, so the pattern matches only real
 * fields.
 */
function withTextIds(text: string): string {
  return text.replace(/"id"\s*:\s*(\d+)/g, '"id":"$1"');
}

function memberOf(fields: Readonly<Record<string, unknown>>): Member {
  const id = fields["id"];
  return {
    id: typeof id === "string" && /^\d{1,20}$/.test(id) ? BigInt(id) : 0n,
    name: typeof fields["name"] === "string" ? fields["name"] : "",
    peerUrls: textsOf(fields["peerURLs"]),
    clientUrls: textsOf(fields["clientURLs"]),
    isLearner: fields["isLearner"] === true,
  };
}

/** Parses a JSON object. Returns undefined for any other input. */
export function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  const value = parseJson(text);
  return isObject(value) ? value : undefined;
}

/** Returns undefined if the string is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
}

export function byId(a: { readonly id: MemberId }, b: { readonly id: MemberId }): number {
  return a.id < b.id ? -1 : a.id > b.id ? 1 : 0;
}
