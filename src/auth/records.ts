// A write-through, in-memory copy of one backend bucket, which holds either all users or all roles. Reads are
// served from memory. Each change also goes to the backend, where it is committed together with the applied
// index of its log entry.

import { compareBytes, utf8 } from "#base";
import type { Backend } from "#proto";

export type AuthBackend = Pick<Backend, "get" | "put" | "delete" | "scan">;

export class Records<T extends { readonly name: string }> {
  private readonly byName = new Map<string, T>();

  constructor(
    private readonly backend: AuthBackend,
    private readonly bucket: "authUsers" | "authRoles",
    private readonly encode: (record: T) => Uint8Array,
    private readonly decode: (value: Uint8Array) => T,
  ) {}

  /** Discards the in-memory copy and reloads it from the bucket. */
  restore(): void {
    this.byName.clear();
    this.backend.scan(this.bucket, (_key, value) => {
      const record = this.decode(value);
      this.byName.set(record.name, record);
      return true;
    });
  }

  get(name: string): T | undefined {
    return this.byName.get(name);
  }

  /** Returns all records sorted by the bytes of their names, the order in which etcd lists them. */
  list(): T[] {
    const keyed = Array.from(this.byName.values(), (record) => ({ key: utf8(record.name), record }));
    return keyed.sort((a, b) => compareBytes(a.key, b.key)).map(({ record }) => record);
  }

  names(): string[] {
    return this.list().map(({ name }) => name);
  }

  put(record: T): void {
    this.byName.set(record.name, record);
    this.backend.put(this.bucket, utf8(record.name), this.encode(record));
  }

  delete(name: string): void {
    this.byName.delete(name);
    this.backend.delete(this.bucket, utf8(name));
  }
}
