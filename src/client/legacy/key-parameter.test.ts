import { expect, onTestFinished, test, vi } from "vitest";
import { declaresKey } from "./key-parameter.js";

test.each([
  ["(bytes, key) => 0", true],
  ["function decode(b, k) {}", true],
  ["({ id, size }, keyName = '') => 0", true],
  ["({ decode(\n bytes ,\n path) {} }).decode", true],
  ["(function (input, length) {})", false],
  ["(function Type$decode(r, l) {})", false],
  ["value => String(value, key)", false],
  ["(value) => String(value, key)", false],
  ["Buffer.from", false],
  ["JSON.stringify", false],
])("%j declares a key: %s", (source, expected) => {
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  expect(declaresKey(new Function(`return ${source}`)())).toBe(expected);
});

test.each([
  ["(bytes, key) => 0", 1],
  ["(e, t) => 0", 1],
  ["(...args) => 0", 1],
  ["(bytes = f(), id) => 0", 1],
  ["(function (bytes) { return arguments[1]; })", 1],
  ["(function (bytes, key) {}).bind(null)", 1],
  ["bytes => f(bytes, 1)", 0],
  ["(bytes) => f(bytes, 1)", 0],
  ["({ decode({ a, b }) {} }).decode", 0],
  ["() => 0", 0],
])("%j causes %i warnings without usesKey, and none with it", async (source, warnings) => {
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  // A process emits each warning only once.
  vi.resetModules();
  const { decodeValue } = await import("../codec.js");
  const decode = (usesKey?: boolean): unknown => {
    const method = new Function("f", `return ${source}`)(() => 0);
    return decodeValue({ usesKey, encode: method, decode: method }, new Uint8Array(), "7");
  };
  for (const usesKey of [true, false]) decode(usesKey);
  expect(emitWarning).not.toHaveBeenCalled();
  for (let i = 0; i < 2; i++) decode();
  const warning = [expect.stringContaining("usesKey: true"), { code: "ETCD_CODEC_GUESSED" }];
  expect(emitWarning.mock.calls).toEqual(Array(warnings).fill(warning));
});
