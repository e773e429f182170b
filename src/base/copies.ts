// A process may hold several copies of this package: Next.js bundles one for its pages and one for its routes,
// and an application may install both `etcd-ts` and `etcd-ts-client`. Each copy has its own classes and module
// state, but the application passes clients, operations and errors between them. Registered symbols are the
// same in all copies, so the copies meet there.

/**
 * Returns the one value of this name in the process, which the first copy creates. Other releases use it too,
 * so a change of the value's shape needs a new name.
 */
export function sharedByCopies<T>(name: string, create: () => T): T {
  const key = Symbol.for(`etcd-ts.${name}`);
  if (!Object.hasOwn(globalThis, key)) Object.defineProperty(globalThis, key, { value: create() });
  return Reflect.get(globalThis, key) as T;
}

type Class = abstract new (...args: never[]) => object;

/** Marks the instances of a class in all copies. Returns the symbol that they have as a property. */
export function markInstances(kind: Class, name: string): symbol {
  const mark = Symbol.for(`etcd-ts.${name}`);
  Object.defineProperty(kind.prototype, mark, { value: true });
  return mark;
}

/** Makes `instanceof` true for the instances of this class in other copies too. */
export function recognizeCopies(kind: Class, name: string): void {
  const mark = markInstances(kind, name);
  Object.defineProperty(kind, Symbol.hasInstance, {
    value(this: Class, value: unknown): boolean {
      // Subclasses inherit this method, and must not match every instance of their base class.
      if (this !== kind) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && mark in value;
    },
  });
}
