// The `Role` and `User` classes of our drop-in replacement for the npm package etcd3. They manage RBAC
// through the Auth service.

import { type ICallable, serviceClient } from "./calls.js";
import type { Permission } from "./enums.js";
import type { GrpcCallOptions } from "./options.js";
import { Range, toBuffer } from "./range.js";

export type IPermissionRequest =
  | { permission: keyof typeof Permission; range: Range }
  | { permission: keyof typeof Permission; key: Buffer | string };

export interface IPermissionResult {
  permission: keyof typeof Permission;
  range: Range;
}

export class AuthClient extends serviceClient("Auth") {}

function nameOf(named: string | { readonly name: string }): string {
  return typeof named === "string" ? named : named.name;
}

abstract class Named {
  protected readonly client: AuthClient;

  /** @param calls a client's `auth` property, or any other object that can execute its calls */
  constructor(
    calls: AuthClient | ICallable,
    readonly name: string,
  ) {
    this.client = calls instanceof AuthClient ? calls : new AuthClient(calls);
  }

  /** Waits for the call and resolves to this object, for chaining. */
  protected async after(call: Promise<unknown>): Promise<this> {
    await call;
    return this;
  }
}

export class Role extends Named {
  create(options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.roleAdd({ name: this.name }, options));
  }
  delete(options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.roleDelete({ role: this.name }, options));
  }

  async grant(requests: IPermissionRequest | IPermissionRequest[], options?: GrpcCallOptions): Promise<this> {
    for (const request of [requests].flat()) {
      const { start: key, end: range_end } = rangeOf(request);
      const perm = { permType: request.permission, key, range_end };
      await this.client.roleGrantPermission({ name: this.name, perm }, options);
    }
    return this;
  }

  async revoke(
    requests: IPermissionRequest | IPermissionRequest[],
    options?: GrpcCallOptions,
  ): Promise<this> {
    for (const request of [requests].flat()) {
      const { start: key, end: range_end } = rangeOf(request);
      await this.client.roleRevokePermission({ role: this.name, key, range_end }, options);
    }
    return this;
  }

  async permissions(options?: GrpcCallOptions): Promise<IPermissionResult[]> {
    const { perm } = await this.client.roleGet({ role: this.name }, options);
    return perm.map(({ permType, key, range_end }) => ({
      permission: permType,
      range: new Range(key, range_end),
    }));
  }

  addUser(user: string | User, options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.userGrantRole({ user: nameOf(user), role: this.name }, options));
  }
  removeUser(user: string | User, options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.userRevokeRole({ name: nameOf(user), role: this.name }, options));
  }
}

function rangeOf(request: IPermissionRequest): Range {
  return "key" in request ? new Range(toBuffer(request.key)) : request.range;
}

export class User extends Named {
  create(password: string, options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.userAdd({ name: this.name, password }, options));
  }
  setPassword(password: string, options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.userChangePassword({ name: this.name, password }, options));
  }
  delete(options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.userDelete({ name: this.name }, options));
  }

  async roles(options?: GrpcCallOptions): Promise<Role[]> {
    const { roles } = await this.client.userGet({ name: this.name }, options);
    return roles.map((role) => new Role(this.client, role));
  }

  addRole(role: string | Role, options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.userGrantRole({ user: this.name, role: nameOf(role) }, options));
  }
  removeRole(role: string | Role, options?: GrpcCallOptions): Promise<this> {
    return this.after(this.client.userRevokeRole({ name: this.name, role: nameOf(role) }, options));
  }
}
