// Runs the scenario files in testdata. Every operation is handled like a log entry: it is encoded as a member
// would propose it and applied, and its response is decoded. `as` selects the user.

import { type DescMessage, fromBinary, type MessageInitShape } from "@bufbuild/protobuf";
import { printable, utf8, WireWriter } from "#base";
import { authpb, type LogOperation, Operation, type RpcError, rpcpb } from "#proto";
import { type CommandTable, MemoryBuckets, runCommand, testScenarios } from "#testing";
import {
  ANONYMOUS,
  AUTH_OPERATIONS,
  Auth,
  accessesOf,
  Identity,
  NO_TOKENS,
  parseTokenOptions,
  SimpleTokens,
} from "./index.js";
import { accessText, describeAuth, parseAccess, parseRange, parseRequest } from "./testkit.js";

const TYPES = { read: 0, write: 1, readwrite: 2, unknown: 7 } as const;

function permissionText({ permType, key, rangeEnd }: authpb.Permission): string {
  return `${authpb.Permission_Type[permType]} ${printable(key)}..${printable(rangeEnd)}`;
}

class Session {
  private readonly backend = new MemoryBuckets();
  private letter = 0;
  private readonly tokens = new SimpleTokens(() => this.letter++ % 52, 0, 3);
  private auth = this.open(this.tokens);
  private identity = ANONYMOUS;
  private index = 100;
  private nowMs = 0;
  private readonly leases = new Map<bigint, Uint8Array[]>();
  /** The last token of each user. */
  private readonly issued = new Map<string, string>();

  private readonly commands: CommandTable = {
    as: ([name, revision]) => this.as(name, revision),
    "without-tokens": () => this.withoutTokens(),
    restart: () => this.restart(),
    advance: ([ms]) => this.advance(Number(ms)),
    describe: () => describeAuth(this.auth),
    records: () => this.backend.dump(),

    enable: () => this.apply(Operation.AuthEnable, {}),
    disable: () => this.apply(Operation.AuthDisable, {}),
    status: () => this.status(),
    "user-add": ([name, ...words]) => this.addUser(name ?? "", words),
    "user-delete": ([name]) => this.apply(Operation.AuthUserDelete, { name }),
    password: ([name, hashedPassword]) =>
      this.apply(Operation.AuthUserChangePassword, {
        name,
        hashedPassword: hashedPassword ?? "",
      }),
    "grant-role": ([user, role]) => this.apply(Operation.AuthUserGrantRole, { user, role }),
    "revoke-role": ([name, role]) => this.apply(Operation.AuthUserRevokeRole, { name, role }),
    "role-add": ([name]) => this.apply(Operation.AuthRoleAdd, { name }),
    "role-delete": ([role]) => this.apply(Operation.AuthRoleDelete, { role }),
    grant: ([name, type, range]) => this.grant(name, type as keyof typeof TYPES | undefined, range),
    revoke: ([role, range]) =>
      this.apply(Operation.AuthRoleRevokePermission, {
        role,
        ...parseRange(range),
      }),
    user: ([name]) => this.names(Operation.AuthUserGet, { name }),
    users: () => this.names(Operation.AuthUserList, {}),
    roles: () => this.names(Operation.AuthRoleList, {}),
    role: ([role]) => this.role(role),

    login: ([name, prefix]) => this.login(name, prefix),
    credentials: ([name]) => this.credentials(name),
    token: (words) => this.identify(this.tokenOf(words), undefined),
    certificate: ([commonName]) => this.identify(undefined, commonName ?? ""),
    "issued-at": (words) => `${this.auth.issuedAt(this.tokenOf(words))}`,
    tokens: () => `${this.tokens.size}`,

    check: (words) => this.check(words),
    "check-root": () => textOf(this.auth.checkRoot(this.identity)),
    "check-known": () => textOf(this.auth.checkKnown(this.identity)),
    "check-unchanged": () => textOf(this.auth.checkUnchanged(this.identity)),
    renew: () => this.renew(),

    options: ([text]) => JSON.stringify(parseTokenOptions(text ?? "") ?? "refused"),

    lease: ([id, ...keys]) => this.lease(BigInt(id), keys),
    request: (_, below) => accessesOf(parseRequest(below), this.keysOfLease).map(accessText).join(" "),
  };

  run(line: string, below: string[]): string {
    return runCommand(this.commands, line, below);
  }

  private lease(id: bigint, keys: string[]): string {
    this.leases.set(id, keys.map(utf8));
    return "";
  }

  private readonly keysOfLease = (id: bigint) => this.leases.get(id) ?? [];

  private open(tokens: SimpleTokens | typeof NO_TOKENS): Auth {
    const auth = new Auth(this.backend, tokens);
    auth.restore();
    return auth;
  }

  private withoutTokens(): string {
    this.auth = this.open(NO_TOKENS);
    return "";
  }

  private restart(): string {
    this.auth = this.open(this.tokens);
    return "";
  }

  private advance(ms: number): string {
    this.nowMs += ms;
    return "";
  }

  /** At the present revision, unless another is given. */
  private as(name: string | undefined, revision: string | undefined): string {
    const at = revision === undefined ? this.auth.revision : Number(revision);
    this.identity = name === undefined ? ANONYMOUS : new Identity(name, at);
    return "";
  }

  private renew(): string {
    this.identity = this.auth.renewed(this.identity);
    return `${this.identity.user}@${this.identity.revision}`;
  }

  private execute<D extends DescMessage>(
    operation: LogOperation<D>,
    request: MessageInitShape<D>,
  ): Uint8Array | RpcError {
    const data = operation.encode(request);
    const out = new WireWriter();
    const entry = {
      data,
      start: 0,
      end: data.length,
      identity: this.identity,
      index: ++this.index,
      nowMs: this.nowMs,
      out,
    };
    return AUTH_OPERATIONS.get(operation.field)?.(this.auth, entry) ?? out.finish();
  }

  private apply<D extends DescMessage>(operation: LogOperation<D>, request: MessageInitShape<D>): string {
    const response = this.execute(operation, request);
    return response instanceof Uint8Array ? "ok" : response.message;
  }

  private names<D extends DescMessage>(operation: LogOperation<D>, request: MessageInitShape<D>): string {
    const response = this.execute(operation, request);
    if (!(response instanceof Uint8Array)) return response.message;
    return `[${fromBinary(rpcpb.AuthUserListResponseSchema, response).users.join(" ")}]`;
  }

  private status(): string {
    const response = this.execute(Operation.AuthStatus, {});
    if (!(response instanceof Uint8Array)) return response.message;
    const { enabled, authRevision } = fromBinary(rpcpb.AuthStatusResponseSchema, response);
    return `enabled=${enabled} revision=${authRevision}`;
  }

  private addUser(name: string, words: string[]): string {
    const noPassword = words.includes("no-password");
    const options = words.includes("no-options") ? undefined : { noPassword };
    const hashedPassword = noPassword ? "" : Buffer.from(`hash of ${name}`).toString("base64");
    return this.apply(Operation.AuthUserAdd, {
      name,
      hashedPassword,
      options,
    });
  }

  private grant(name: string, type: keyof typeof TYPES | undefined, range: string | undefined): string {
    const perm = type === undefined ? undefined : { permType: TYPES[type] as 0, ...parseRange(range ?? "") };
    return this.apply(Operation.AuthRoleGrantPermission, {
      name,
      perm,
    });
  }

  private role(role: string): string {
    const response = this.execute(Operation.AuthRoleGet, { role });
    if (!(response instanceof Uint8Array)) return response.message;
    return `[${fromBinary(rpcpb.AuthRoleGetResponseSchema, response).perm.map(permissionText).join(", ")}]`;
  }

  private login(name: string, prefix: string | undefined): string {
    const response = this.execute(Operation.Authenticate, {
      name,
      simpleToken: prefix ?? this.auth.tokenPrefix(),
    });
    if (!(response instanceof Uint8Array)) return response.message;
    const { token } = fromBinary(rpcpb.AuthenticateResponseSchema, response);
    this.issued.set(name, token);
    return token;
  }

  private credentials(name: string): string {
    const found = this.auth.passwordHash(name);
    if ("message" in found) return found.message;
    return `${found} "${found.reveal()}"`;
  }

  /** `of alice` is her last token; anything else is the token itself, which may have a scheme before it. */
  private tokenOf(words: string[]): string {
    const at = words.indexOf("of");
    const token = at < 0 ? [] : [this.issued.get(words[at + 1]) ?? ""];
    return [...(at < 0 ? words : words.slice(0, at)), ...token].join(" ");
  }

  private identify(token: string | undefined, commonName: string | undefined): string {
    const found = this.auth.identify(token, commonName, this.nowMs);
    if (found === undefined) return "invalid";
    return found === ANONYMOUS ? "anonymous" : `${found.user}@${found.revision}`;
  }

  private check(words: string[]): string {
    const accesses = words.map(parseAccess);
    const error = this.auth.check(this.identity, accesses);
    if (this.auth.permitsAll(this.identity) && error !== undefined) return "permitsAll contradicts check";
    return textOf(error);
  }
}

function textOf(error: RpcError | undefined): string {
  return error === undefined ? "ok" : error.message;
}

testScenarios(`${import.meta.dirname}/testdata`, () => new Session());
