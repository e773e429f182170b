// The client through which the web console calls the cluster's JSON API from the browser. The token of the
// logged-in user is kept in this tab's session storage and sent in a header, not in a cookie, so other sites
// can never use it.

/** The JSON API encodes 64-bit integers as strings. */
type Int64 = string;

export interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision: Int64;
  readonly mod_revision: Int64;
  readonly version: Int64;
  readonly lease?: Int64;
}

export interface Header {
  readonly revision: Int64;
}

export interface RangeResponse {
  readonly header: Header;
  readonly kvs?: readonly KeyValue[];
  readonly more?: boolean;
  readonly count?: Int64;
}

export interface WatchEvent {
  readonly type?: "DELETE";
  readonly kv: KeyValue;
}

interface WatchResponse {
  readonly header: Header;
  readonly watch_id?: Int64;
  readonly canceled?: boolean;
  readonly cancel_reason?: string;
  readonly compact_revision?: Int64;
  readonly events?: readonly WatchEvent[];
}

/** gRPC status codes. */
const [DEADLINE_EXCEEDED, PERMISSION_DENIED, UNAVAILABLE] = [4, 7, 14];
const SESSION_OVER = /invalid auth token|user name is empty|revision of auth store is old/;
const TIMEOUT_SECONDS = 10;
/** For the requests that decide which view is shown first. */
export const SHORT_TIMEOUT_SECONDS = 3;
/**
 * The server enforces the timeout. The page waits this much longer before it concludes that the server is
 * frozen.
 */
const GRACE_SECONDS = 3;
/** With authentication enabled, the JSON gateway rejects browsers that present a client certificate. */
const CERTIFICATE_IGNORED =
  "Your browser presents a client certificate with a common name, which the JSON gateway rejects. Run etcdctl console instead, which can use the certificate.";
const RETRY_MS = 1000;
const STORED = "etcd-console";

const SECRET = "etcd-console-secret";

// `etcdctl console` puts a secret into the URL. Other tabs need it too, and the address bar must not show it.
const secret = new URLSearchParams(location.search).get("secret");
if (secret !== null) {
  localStorage.setItem(SECRET, secret);
  history.replaceState(null, "", location.pathname + location.hash);
}

export function credentials(): Record<string, string> {
  const token = session?.token;
  const user = token === undefined ? {} : { Authorization: token };
  return { "Console-Secret": localStorage.getItem(SECRET) ?? "", ...(user as object) };
}

export class ApiError extends Error {
  constructor(
    readonly code: number,
    message: string,
  ) {
    super(message);
  }

  get isDenied(): boolean {
    return this.code === PERMISSION_DENIED;
  }

  get needsUser(): boolean {
    return SESSION_OVER.test(this.message);
  }

  /** Whether a retry may succeed. */
  get isTransient(): boolean {
    return this.code === UNAVAILABLE || this.code === DEADLINE_EXCEEDED;
  }
}

interface Session {
  readonly user: string;
  /** Undefined if the user is identified by the client certificate. */
  readonly token?: string;
}

/**
 * Page-wide events: `lost` if the connection fails, `over` if the session expires, and `identified` once
 * `clusterId` is set.
 */
export const events = new EventTarget();
export let session: Session | undefined = JSON.parse(sessionStorage.getItem(STORED) ?? "null") ?? undefined;
/** The cluster's id in hexadecimal; "" until a response has carried it. */
export let clusterId = "";
let isEditing = false;

/** No request that changes the cluster is sent until editing is enabled here. */
export function setEditing(isOn: boolean): void {
  isEditing = isOn;
  document.body.classList.toggle("editing", isOn);
}

export async function signIn(user: string, password: string): Promise<void> {
  session = undefined;
  const { token } = await call<{ token: string }>("auth/authenticate", { name: user, password });
  session = { user, token };
  sessionStorage.setItem(STORED, JSON.stringify(session));
}

/**
 * Logs in as the user in the client certificate of `etcdctl console`, if the cluster has such a user.
 * @returns the certificate's common name, or "" if there is no certificate
 */
export async function signInByCertificate(signal: AbortSignal): Promise<string> {
  const deadline = AbortSignal.timeout(TIMEOUT_SECONDS * 1000);
  const response = await fetch("certificate", {
    headers: credentials(),
    signal: AbortSignal.any([signal, deadline]),
  });
  const { user } = (await response.json()) as { user: string };
  if (user === "") return "";
  let rejection = await ask("auth/user/get", { name: user }, signal);
  // Without a quorum only a serializable read can test the name. A denial then means either an unknown user
  // or missing permissions, and the page cannot tell which.
  if (rejection?.isTransient) {
    const first = { key: btoa("\0"), count_only: true, serializable: true };
    rejection = (await ask("kv/range", first, signal))?.isDenied ? undefined : rejection;
  }
  if (rejection === undefined) session = { user };
  return user;
}

/** Whether authentication is enabled. This asks for the member list, which works without a leader. */
export async function isUserWanted(signal: AbortSignal): Promise<boolean> {
  return (await ask("cluster/member/list", {}, signal))?.needsUser === true;
}

/** Sends a request without a token. @returns the error, or undefined if it succeeded */
async function ask(method: string, request: object, signal: AbortSignal): Promise<ApiError | undefined> {
  const response = await post(method, request, undefined, signal, SHORT_TIMEOUT_SECONDS);
  return response.ok ? undefined : failureOf(await response.text());
}

export function signOut(): void {
  session = undefined;
  sessionStorage.removeItem(STORED);
}

/** Sends a request that does not change the cluster. @param method the path below /v3/ */
export async function call<T>(
  method: string,
  request: object = {},
  signal?: AbortSignal,
  timeoutSeconds = TIMEOUT_SECONDS,
): Promise<T> {
  const response = await send(method, request, signal, timeoutSeconds);
  const body = await response.json();
  const id = BigInt(body.header?.cluster_id ?? 0).toString(16);
  if (id !== "0" && id !== clusterId) {
    clusterId = id;
    events.dispatchEvent(new Event("identified"));
  }
  return body;
}

export function change<T>(method: string, request: object): Promise<T> {
  if (!isEditing) throw new Error("Enable editing first.");
  return call<T>(method, request);
}

/** Calls `refresh` at intervals until `signal` is aborted. If a request fails, the view stays as it is. */
export function repeat(intervalMs: number, signal: AbortSignal, refresh: () => Promise<void>): void {
  const onError = (error: unknown): void => {
    if (!signal.aborted && !(error instanceof ApiError)) throw error;
  };
  const timer = setInterval(() => refresh().catch(onError), intervalMs);
  signal.addEventListener("abort", () => clearInterval(timer));
}

/** A range of keys to watch, or a single key if `range_end` is absent. */
export interface Watched {
  readonly key: string;
  readonly range_end?: string;
}

/**
 * Reports all changes from `revision` on, reconnecting as needed, until `signal` is aborted. Rejects if the
 * user may not read the keys. Browsers limit the connections per server, so all ranges share one stream, and
 * a hidden tab closes it.
 * @param onGap called if changes were missed because those before this revision have been compacted
 */
export async function follow(
  watched: readonly Watched[],
  revision: number,
  signal: AbortSignal,
  onEvents: (changes: readonly WatchEvent[]) => void,
  onGap: (revision: number) => void,
): Promise<void> {
  /** The next revision of each watch. Responses to different watches are not ordered. */
  const next = watched.map(() => revision);
  while (!signal.aborted) {
    const token = session?.token;
    const controller = new AbortController();
    const pause = (): void => {
      if (signal.aborted || document.hidden) controller.abort();
    };
    signal.addEventListener("abort", pause, { once: true });
    document.addEventListener("visibilitychange", pause, { signal: controller.signal });
    pause();
    try {
      const requests = watched.map((keys, i) => ({
        create_request: { ...keys, start_revision: next[i], watch_id: i + 1 },
      }));
      for await (const response of watch(requests, controller.signal)) {
        const { watch_id, canceled, cancel_reason, compact_revision, events: changes } = response;
        const i = Number(watch_id) - 1;
        if (canceled && compact_revision !== undefined) {
          next[i] = Number(compact_revision);
          onGap(next[i]);
          break;
        }
        if (canceled)
          raise(
            new ApiError(PERMISSION_DENIED, withoutPrefix(cancel_reason ?? "the watch was cancelled")),
            token,
          );
        if (changes === undefined) continue;
        // While a watch catches up, the header's revision is ahead of the events.
        next[i] = Number(changes[changes.length - 1].kv.mod_revision) + 1;
        onEvents(changes);
      }
    } catch (error) {
      const isTransient = controller.signal.aborted || (error instanceof ApiError && error.isTransient);
      if (!isTransient) throw error;
    } finally {
      controller.abort();
    }
    if (document.hidden)
      await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
    else await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

async function* watch(requests: readonly object[], signal: AbortSignal): AsyncGenerator<WatchResponse> {
  const { body } = await send("watch", requests, signal);
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read().catch((error: unknown) => {
      throw new ApiError(UNAVAILABLE, String(error));
    });
    if (done) return;
    const lines = (rest + value).split("\n");
    rest = lines.pop()!;
    for (const line of lines) {
      if (line === "") continue;
      const { result, error } = JSON.parse(line);
      if (error !== undefined) throw new ApiError(error.code ?? error.grpc_code, error.message);
      yield result;
    }
  }
}

async function send(
  method: string,
  request: object | readonly object[],
  signal?: AbortSignal,
  timeoutSeconds?: number,
): Promise<Response> {
  const token = session?.token;
  const response = await post(method, request, token, signal, timeoutSeconds).catch((error: unknown) => {
    if (signal?.aborted) throw error;
    events.dispatchEvent(new Event("lost"));
    throw new ApiError(UNAVAILABLE, `No connection to ${location.host}.`);
  });
  if (response.ok) return response;
  const failure = failureOf(await response.text());
  // The page asks this when a session has ended, so it must not report the end of another one.
  if (method === "auth/status" && session === undefined) throw failure;
  raise(failure, token);
}

/**
 * @param request a message, or several for a stream
 * @param timeoutSeconds undefined for a stream, which has no deadline
 */
function post(
  method: string,
  request: object,
  token: string | undefined,
  signal?: AbortSignal,
  timeoutSeconds?: number,
): Promise<Response> {
  const isUnary = timeoutSeconds !== undefined;
  const deadline = isUnary ? [AbortSignal.timeout((timeoutSeconds + GRACE_SECONDS) * 1000)] : [];
  const messages = [request].flat().map((message) => JSON.stringify(message));
  return fetch(`../v3/${method}`, {
    method: "POST",
    headers: {
      "Content-Type": "application/json",
      "Console-Secret": localStorage.getItem(SECRET) ?? "",
      ...(isUnary && { "Grpc-Timeout": `${timeoutSeconds}S` }),
      ...(token !== undefined && { Authorization: token }),
    },
    body: messages.join("\n"),
    signal: AbortSignal.any(signal === undefined ? deadline : [signal, ...deadline]),
  });
}

/**
 * Throws an error from the cluster, and logs out if it says that the session has expired.
 * @param token the token that the request carried
 */
function raise(error: ApiError, token: string | undefined): never {
  if (error.needsUser && session?.token === token) {
    signOut();
    events.dispatchEvent(new Event("over"));
  }
  throw error;
}

/** Errors are JSON, except for those that the HTTP server produces before the gateway is reached. */
function failureOf(text: string): ApiError {
  try {
    const { code, message } = JSON.parse(text);
    const reason = withoutPrefix(message);
    const isTransient = code === UNAVAILABLE || code === DEADLINE_EXCEEDED;
    return new ApiError(code, isTransient ? `The cluster is unavailable: ${reason}.` : reason);
  } catch {
    return new ApiError(0, /^CommonName/.test(text) ? CERTIFICATE_IGNORED : text.trim());
  }
}

function withoutPrefix(message: string): string {
  return message.replace(/^(rpc error: code = \w+ desc = )?((etcdserver|auth): )?/, "");
}
