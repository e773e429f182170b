// What the balancer keeps for each endpoint: its connections, its backoff, and why it is unusable.

import { errorText } from "#base";
import { StatusCode } from "#proto";
import { parseEndpoint } from "./endpoint.js";
import type { Link } from "./link.js";
import { CallFailure, type Target } from "./transport.js";

export class Endpoint {
  link: Link | undefined;
  /** A second connection, which replaces a stuck `link` if it passes a probe. */
  spare: Link | undefined;
  /** The ticks since `spare` was dialed or has connected. */
  spareTicks = 0;
  redials = 0;
  timer: NodeJS.Timeout | undefined;
  /** Why the endpoint is unusable. Undefined if it is usable or has not been tried yet. */
  failure: CallFailure | undefined;

  constructor(readonly name: string) {}

  dropSpare(): void {
    const { spare } = this;
    this.spare = undefined;
    spare?.close(new CallFailure(StatusCode.Canceled, "the connection is not needed"));
  }
}

export function describeFailures(endpoints: readonly Endpoint[]): string {
  const causes = endpoints.map(({ name, failure }) => `${name}: ${failure?.reason ?? "no answer"}`);
  const isReached = endpoints.some(({ link }) => link?.state === "unable");
  return `etcdclient: ${isReached ? "no endpoint can serve" : "cannot reach"} ${causes.join("; ")}`;
}

/** Describes why a call had to wait, if any endpoint has a recorded failure. */
export function whyWaiting(endpoints: readonly Endpoint[]): string | undefined {
  return endpoints.some(({ failure }) => failure !== undefined) ? describeFailures(endpoints) : undefined;
}

/** Parses an endpoint, and returns a permanent failure if it is malformed. */
export function targetOf(name: string, tls: boolean): Target | CallFailure {
  try {
    return parseEndpoint(name, tls);
  } catch (error) {
    const text = errorText(error);
    return new CallFailure(StatusCode.Unavailable, text, true, text, true);
  }
}

/**
 * A malformed endpoint is treated like a member that is down.
 * @throws Error if all endpoints are malformed
 */
export function checkReadable(names: readonly string[]): void {
  if (names.every((name) => targetOf(name, false) instanceof CallFailure)) parseEndpoint(names[0]);
}
