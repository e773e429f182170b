// Writes JSON without losing data. `JSON.stringify` turns NaN into null and a Map into {}, and reports no error,
// so the application would find out only when it reads the value back. This file rejects such values.

import { isDate } from "node:util/types";
import { mustBe } from "./check.js";

/** A part of a value that JSON would change. */
interface Loss {
  readonly path: readonly (string | number)[];
  readonly what: string;
}

/**
 * Like `JSON.stringify`. It leaves out fields that are undefined, uses `toJSON`, and writes the fields of a
 * class's instance.
 * @throws TypeError if any other part of the value would be changed or dropped
 */
export function jsonText(value: unknown): string {
  // This comes first because it rejects cycles.
  const written = JSON.stringify(value);
  if (written === undefined) throw mustBe("the value", "serializable as JSON", value);
  const loss = lossIn(converted(value, ""));
  if (loss === undefined) return written;
  const part = loss.path.length === 0 ? "the value" : `the field ${loss.path.join(".")}`;
  throw new TypeError(`${part} is ${loss.what}, which JSON cannot store; convert it, or use another codec`);
}

function lossIn(value: unknown): Loss | undefined {
  switch (typeof value) {
    case "object":
      return value === null ? undefined : lossInObject(value);
    case "number":
      return Number.isFinite(value) ? undefined : { path: [], what: String(value) };
    case "undefined":
      return { path: [], what: "undefined" };
    case "function":
    case "symbol":
      return { path: [], what: `a ${typeof value}` };
    default:
      return undefined;
  }
}

function lossInObject(value: object): Loss | undefined {
  if (isInvalidDate(value)) return { path: [], what: "an invalid Date" };
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const loss = lossIn(converted(value[i], i));
      if (loss !== undefined) return below(i, loss);
    }
    return undefined;
  }
  // Built-in types such as Map, Set, Error and Uint8Array have a tag of their own, in every realm.
  const tag = Object.prototype.toString.call(value);
  if (tag !== "[object Object]") return { path: [], what: `of the type ${tag.slice("[object ".length, -1)}` };
  for (const name of Object.keys(value)) {
    const field = converted(value[name as keyof typeof value], name);
    const loss = field === undefined ? undefined : lossIn(field);
    if (loss !== undefined) return below(name, loss);
  }
  return undefined;
}

/** Returns what JSON writes in place of a value. An invalid Date stays, because its `toJSON` hides the loss. */
function converted(value: unknown, key: string | number): unknown {
  const toJSON = (value as { toJSON?: unknown } | undefined)?.toJSON;
  return typeof toJSON === "function" && !isInvalidDate(value) ? toJSON.call(value, String(key)) : value;
}

function isInvalidDate(value: unknown): boolean {
  return isDate(value) && Number.isNaN(value.getTime());
}

function below(step: string | number, { path, what }: Loss): Loss {
  return { path: [step, ...path], what };
}
