// etcdserverpb.Auth. Every method is a log entry, also the reading ones, and the auth module does the rest when it is applied.
// Here passwords are hashed before they get into the log, and checked at a login.

import type { DescMessage, MessageShape } from "@bufbuild/protobuf";
import type { Credentials } from "#auth";
import { Secret } from "#base";
import type { Environment } from "#config";
import { type EntryOutcome, ErrAuthFailed, ErrNotCapable, type LogOperation, Operation, rpcpb } from "#proto";
import { OutcomeCallbacks } from "#replica";
import type { State } from "#state";
import { type PasswordHasher, significantPart } from "../auth/password-hash.js";
import { decodeMessage, failWith, type UnaryCall, type Unauthorized } from "./call.js";
import { bindToCall } from "./client-metadata.js";
import { type Responder, WriteReply } from "./responder.js";

/** What a client logs in with. */
interface Login {
  readonly name: string;
  readonly password: Secret;
}

export class AuthService {
  constructor(
    private readonly state: Pick<State, "auth" | "members">,
    private readonly responder: Responder,
    private readonly passwords: PasswordHasher,
    private readonly environment: Pick<Environment, "failure" | "logger">,
  ) {}

  /** Members of etcd 3.4 would end at some of these requests, and take hashed passwords for empty ones. */
  private isRefused(call: Unauthorized<UnaryCall>): boolean {
    if (!this.state.members.mayBeBefore35) return false;
    failWith(call, ErrNotCapable);
    return true;
  }

  /** A request that goes into the log as it is. */
  apply<Desc extends DescMessage>(
    call: Unauthorized<UnaryCall>,
    message: Uint8Array,
    operation: LogOperation<Desc>,
  ): void {
    if (this.isRefused(call)) return;
    this.responder.propose(call, operation, decodeMessage(operation.schema, message));
  }

  userAdd(call: Unauthorized<UnaryCall>, message: Uint8Array): void {
    const request = decodeMessage(rpcpb.AuthUserAddRequestSchema, message);
    const hasPassword = request.options?.noPassword !== true;
    if (!hasPassword) request.hashedPassword = "";
    this.proposeHashed(call, Operation.AuthUserAdd, request, hasPassword);
  }

  /** Without a password the client sends its hash, or means a user without one. */
  userChangePassword(call: Unauthorized<UnaryCall>, message: Uint8Array): void {
    const request = decodeMessage(rpcpb.AuthUserChangePasswordRequestSchema, message);
    this.proposeHashed(call, Operation.AuthUserChangePassword, request, request.password !== "");
  }

  /** The log gets the hash in place of the password. */
  private proposeHashed<Desc extends DescMessage>(
    call: Unauthorized<UnaryCall>,
    operation: LogOperation<Desc>,
    request: MessageShape<Desc> & { password: string; hashedPassword: string },
    hasPassword: boolean,
  ): void {
    if (this.isRefused(call)) return;
    const password = new Secret(request.password);
    request.password = "";
    if (!hasPassword) return this.responder.propose(call, operation, request);
    this.after(call, this.passwords.hash(password, call), (hashed) => {
      if (typeof hashed !== "string") return failWith(call, hashed);
      request.hashedPassword = hashed;
      this.responder.propose(call, operation, request);
    });
  }

  authenticate(call: UnaryCall, message: Uint8Array): void {
    const { name, password } = decodeMessage(rpcpb.AuthenticateRequestSchema, message);
    const login = { name, password: new Secret(significantPart(password)) };
    this.responder.read(call, login, this.logIn);
  }

  private readonly logIn = (call: UnaryCall, login: Login): void => {
    const credentials = this.state.auth.credentials(login.name);
    if (!("passwordHash" in credentials)) return failWith(call, credentials);
    const verified = this.passwords.verify(login.password, credentials.passwordHash, call);
    this.after(call, verified, (isRight) => {
      if (isRight === true) return this.proposeLogin(call, login, credentials);
      if (isRight === false)
        this.environment.logger.warn("invalid authentication was requested", { user: login.name });
      failWith(call, isRight === false ? ErrAuthFailed : isRight);
    });
  };

  /** Gives out a token only if users have not changed since the password was checked. */
  private proposeLogin(call: UnaryCall, login: Login, { revision }: Credentials): void {
    const { auth } = this.state;
    const entry = Operation.Authenticate.encode({ name: login.name, simpleToken: auth.tokenPrefix() });
    const reply = new WriteReply(call, this.responder);
    const onApplied = (outcome: EntryOutcome): void => {
      if (auth.revision === revision || outcome.error !== undefined) reply.onApplied(outcome);
      else this.logIn(call, login);
    };
    const waiter = new OutcomeCallbacks(onApplied, (error) => reply.onFailed(error));
    bindToCall(waiter, call);
    this.responder.replica.propose(Operation.Authenticate, entry, waiter);
  }

  private after<T>(call: Unauthorized<UnaryCall>, work: Promise<T>, then: (result: T) => void): void {
    work
      .then((result) => {
        if (!call.cancelled) then(result);
      })
      .catch((error: unknown) => this.environment.failure.report(error));
  }
}
