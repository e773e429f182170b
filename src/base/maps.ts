// A helper for a Map or WeakMap that is filled on demand.

/** Returns the value of `key`. If there is none, it first stores the result of `create`. */
export function getOrCreate<K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: K,
  create: () => V,
): V {
  const known = map.get(key);
  if (known !== undefined) return known;
  const created = create();
  map.set(key, created);
  return created;
}
