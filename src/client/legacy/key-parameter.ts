// Decides whether an application's value codec gets the key as a second argument, if the codec does not say
// so with `usesKey`. This exists for backward compatibility.
//
// Release fafbd25b called codecs with one argument, so applications pass library functions whose second
// parameter means something else, such as protobufjs's `decode(input, length)`. Release 8d5462df passed the
// key to every codec, so others rely on `decode(bytes, key)`. Both must keep working, and the name of the
// second parameter is the only thing that tells them apart. That is a guess, so it causes a warning.

import { warnOnce } from "../warn-once.js";

/** Matches a function's source up to its second parameter. The first one may be a destructuring pattern. */
const SECOND_PARAMETER = /^[^(=]*\(\s*(?:\{[^}]*\}|\[[^\]]*\]|[^,()]*)\s*,\s*([\w$]+)/;
const KEY_NAME = /^(?:k|\w*(?:key|name|path))$/i;

/** Matches the source of a function that declares at most one parameter, without a default value. */
const ONE_PARAMETER = /^(?:(?:async\s+)?[\w$]+\s*=>|[^(=]*\(\s*(?:\{[^}]*\}|\[[^\]]*\]|[\w$]*)[\s,]*\))/;
/** Bound and built-in functions do not show their parameters. */
const HIDDEN_PARAMETERS = /\barguments\b|\[native code\]/;

const GUESSED =
  "A codec does not set usesKey, so etcd-ts guesses from the name of its second parameter whether it wants the key. " +
  "Set usesKey: true if encode or decode takes the key, and usesKey: false otherwise.";

const verdicts = new WeakMap<object, boolean>();

/** Whether the second parameter of `method` is named `k`, or ends in `key`, `name` or `path`. */
export function declaresKey(method: (...args: never[]) => unknown): boolean {
  let verdict = verdicts.get(method);
  if (verdict === undefined) {
    const source = Function.prototype.toString.call(method);
    if (!ONE_PARAMETER.test(source) || HIDDEN_PARAMETERS.test(source))
      warnOnce("ETCD_CODEC_GUESSED", GUESSED);
    const parameter = SECOND_PARAMETER.exec(source)?.[1];
    verdict = parameter !== undefined && KEY_NAME.test(parameter);
    verdicts.set(method, verdict);
  }
  return verdict;
}
